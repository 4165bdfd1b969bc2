import EdgeLedger
import EdgeReconciler
import EdgeTypes

/// An event in the ring.
struct RecentEvent: Sendable {
    enum Content: Sendable {
        case row(subject: String, data: String)
        /// Wins are many, so only the primary makes their text, when it delivers them.
        case win(rain: String, user: String, packet: UInt32, fen: Fen)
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
        let texts =
            switch content {
            case .row(let subject, let data): heap(subject) + heap(data)
            case .win(_, let user, _, _): heap(user)
            case .stored: 0
            }
        return 2 * MemoryLayout<Self>.stride + texts
    }

    /// Nil if only the store has the text.
    func queued(on shard: ShardID, _ maker: EventMaker) -> QueuedEvent? {
        let entry = EntryID.of(shard: shard, sequence: sequence)
        switch content {
        case .row(let subject, let data):
            return QueuedEvent(
                EventRow(
                    id: entry, type: EventTypes.names[Int(type)], subject: Text64(subject),
                    timeMs: timeMs, data: data, source: maker.source))
        case .win(let rain, let user, let packet, let fen):
            return QueuedEvent(
                maker.win(
                    entry, at: timeMs, rain: Text64(rain), user: user, packet: Int64(packet),
                    fen: fen, installation: maker.installation?.id))
        case .stored: return nil
        }
    }
}
