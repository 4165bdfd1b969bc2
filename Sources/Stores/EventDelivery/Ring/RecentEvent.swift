import EdgeLedger
import EdgeReconciler
import EdgeTypes
import EdgeWire

/// An event in the ring.
///
/// Wins and the events of orders are many, and every member of a shard collects them. So the ring has
/// only their facts, and a text is made for the reader that gets one.
struct RecentEvent: Sendable {
    enum Content: Sendable {
        case win(rain: String, user: String, packet: UInt32, isOwed: Bool, fen: Fen)
        /// A copy of the entry, and the order as that entry left it.
        indirect case order(frame: [UInt8], OrderFacts)
        case row(subject: String, data: String)
        /// The shard's memory lacks some of its facts, so only the store can make its text.
        case stored
    }

    let sequence: UInt64
    let timeMs: UnixMs
    let type: EventTypes.Number
    var content: Content

    var isOnlyStored: Bool { if case .stored = content { true } else { false } }

    /// About the memory that it takes. An array may be twice as long as its content.
    var bytes: Int {
        func heap(_ text: String) -> Int { text.utf8.count > 15 ? text.utf8.count + 48 : 0 }
        let parts =
            switch content {
            case .win(_, let user, _, _, _): heap(user)
            case .order(let frame, let facts):
                frame.count + MemoryLayout<OrderFacts>.stride + 72 + heap(facts.user)
            case .row(let subject, let data): heap(subject) + heap(data)
            case .stored: 0
            }
        return 2 * MemoryLayout<Self>.stride + parts
    }

    /// About the length of its CloudEvent, of which the attributes take 200 bytes and the subject.
    var textBytes: Int {
        switch content {
        case .win(let rain, let user, _, _, _): 315 + 2 * rain.utf8.count + user.utf8.count
        case .order(let frame, let facts):
            300 + frame.count + Int(facts.sku.count) + facts.user.utf8.count
        case .row(let subject, let data): 200 + subject.utf8.count + data.utf8.count
        case .stored: 0
        }
    }

    /// Makes the event's data.
    ///
    /// - Precondition: it is not `isOnlyStored`.
    func row(on shard: ShardID, _ maker: EventMaker) -> EventRow {
        let id = EntryID.of(shard: shard, sequence: sequence)
        switch content {
        case .win(let rain, let user, let packet, let isOwed, let fen):
            return maker.win(
                id, at: timeMs, rain: Text64(rain), user: user, packet: Int64(packet), fen: fen,
                isOwed: isOwed, installation: maker.installation?.id)
        case .order(let bytes, let facts):
            return bytes.withUnsafeBytes {
                guard let frame = try? JournalFrame.parse($0), let entry = try? frame.entry(),
                    let row = maker.event(of: entry, frame.header, order: facts)
                else { preconditionFailure("the ring has kept an entry without an event") }
                precondition(row.id == id)
                return row
            }
        case .row(let subject, let data):
            return EventRow(
                id: id, type: EventTypes.names[Int(type)], subject: Text64(subject), timeMs: timeMs,
                data: data, source: maker.source)
        case .stored: preconditionFailure("only the store has the text")
        }
    }
}
