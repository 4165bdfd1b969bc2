public import EdgeLedger
public import EdgeMachine
public import EdgeTypes
import Inboxes
import Pools
import Rooms
import Timers
import Wallets

extension Projection {
    /// The list of projections. A domain without tables and events needs none.
    public static let all: [Projection] = [
        .timers,
        .rooms,
        .inboxes,
        .winners,
        .wallets,
        .draws,
    ]

    /// What a record makes in the store; nil if its domain has no projection.
    public static func output(
        of record: DomainRecord, _ header: EntryHeader
    ) throws(HistoryFault) -> Output? {
        guard let index = places[Int(record.domain.rawValue)] else { return nil }
        guard let output = all[index].project(record, header) else {
            throw HistoryFault(header, .unreadableRecord(record.domain))
        }
        return output
    }

    /// Nil if the domain has no projection.
    package static func of(_ domain: DomainID) -> Projection? {
        places[Int(domain.rawValue)].map { all[$0] }
    }

    /// By the number of a domain: its projection's place in `all`.
    static let places: [Int?] = (0...UInt8.max).map { number in
        all.firstIndex { $0.domain.rawValue == number }
    }

    /// The entry as the store's copy of the log keeps it; nil if it is kept as it is.
    public static func abridged(_ entry: Entry) -> Entry? {
        guard case .record(let record) = entry, let index = places[Int(record.domain.rawValue)],
            let abridge = all[index].abridge
        else { return nil }
        var abridged = abridge(record)
        // A rebuilt shard needs the origin, to know which records of other shards it has.
        abridged.origin = record.origin
        return .record(abridged)
    }
}

extension EventRow {
    /// The event of a projected record, if it has one.
    public init?(_ output: Projection.Output, _ header: EntryHeader) {
        guard let (type, subject, data) = output.event else { return nil }
        self.init(type, subject, header, data: data)
    }
}
