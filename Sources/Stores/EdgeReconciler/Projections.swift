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
        guard let index = all.indices.first(where: { all[$0].domain == record.domain }) else {
            return nil
        }
        guard let output = all[index].project(record, header) else {
            throw HistoryFault(header, .unreadableRecord(record.domain))
        }
        return output
    }

    /// An entry as the store's copy of the log keeps it.
    public static func abridged(_ entry: Entry) -> Entry {
        guard case .record(let record) = entry,
            let index = all.indices.first(where: { all[$0].domain == record.domain })
        else { return entry }
        return .record(all[index].abridge(record))
    }
}

extension EventRow {
    /// The event of a projected record, if it has one.
    public init?(_ output: Projection.Output, _ header: EntryHeader) {
        guard let (type, subject, data) = output.event else { return nil }
        self.init(id: header.id, type: type, subject: subject, timeMs: header.timeMs, data: data)
    }
}
