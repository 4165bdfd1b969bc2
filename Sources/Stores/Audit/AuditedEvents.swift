import Checkpoints
import EdgeLedger
import EdgeReconciler
import EdgeStores
import EdgeTypes

/// Looks in the outbox for the events that claims and changes of orders should have.
///
/// An absent event is missing only if no retention can have deleted it. `--event-retention` deletes
/// after an hour at the earliest, and a shard's oldest events first. The follower of a Redis deletes
/// after a day, but leaves dead letters behind.
final class AuditedEvents {
    private struct Row: EntryRow { let id: Int64 }

    /// The ages below those two limits, with room for clocks that differ.
    private static let completeMs: Int64 = 50 * 60_000
    private static let gaplessMs: Int64 = 23 * 3_600_000

    private let engine: any SQLEngine
    private let rows: ShardRows<Row>
    private let claimMarks: [ShardID: UInt64]?
    private let nowMs: UnixMs
    /// The age below which every event is still there.
    private let keptMs: Int64
    /// For each shard that was looked up, its first event, or a higher id if it has none.
    private var oldest: [ShardID: Int64] = [:]
    /// For each pool that was looked up, whether it belongs to a load test.
    private var loadTests: [PoolKey: Bool] = [:]

    init(_ engine: any SQLEngine, rowsAtOnce: Int, nowMs: UnixMs) throws {
        self.engine = engine
        rows = ShardRows(
            engine, table: "outbox", key: "entry_id", columns: "entry_id", rowsAtOnce: rowsAtOnce
        ) { Row(id: $0.integer(0)) }
        claimMarks = try ClaimEventMarks.read(engine)
        self.nowMs = nowMs
        keptMs = min(Self.completeMs, try nowMs - EventExpiry.readMs(engine))
    }

    func check(_ claim: ClaimRecord, _ report: inout AuditReport) throws {
        guard let claimMarks, claim.header.sequence > claimMarks[claim.header.shard] ?? 0 else {
            return
        }
        if try !isLoadTest(claim.pool) { try expect(.rainClaimed, of: claim.header, &report) }
    }

    func check(_ header: EntryHeader, _ entry: Entry, _ report: inout AuditReport) throws {
        guard let type = Self.eventType(of: entry) else { return }
        try expect(type, of: header, &report) { try isLoadTest(entry, header) }
    }

    private func isLoadTest(_ entry: Entry, _ header: EntryHeader) throws -> Bool {
        switch EventMaker.outline(of: entry)?.subject {
        case .order(let order):
            try isLoadTest(
                "SELECT sku FROM orders WHERE order_id = ?", .text(OrderIDText.text(order)))
        case .pool(let key): try isLoadTest(key)
        case .inEntry: EventMaker(nil).event(of: entry, header) == nil
        case nil: false
        }
    }

    private func isLoadTest(_ pool: PoolKey) throws -> Bool {
        if let known = loadTests[pool] { return known }
        let found = try isLoadTest("SELECT name FROM pools WHERE `key` = ?", .key(pool))
        loadTests[pool] = found
        return found
    }

    private func isLoadTest(_ nameQuery: String, _ key: SQLValue) throws -> Bool {
        var name: Text64?
        try engine.read(nameQuery, [key]) { name = $0.text64(0) }
        return name.map(LoadTestID.matches) ?? false
    }

    private static func eventType(of entry: Entry) -> EventType? {
        switch entry {
        case .orderReserved: .orderReserved
        case .orderPaid: .orderPaid
        case .orderCancelled, .orderWithdrawn: .orderCancelled
        case .orderExpired: .orderExpired
        case .orderRefunded(let refund): refund.settles == nil ? .orderRefunded : .refundSettled
        case .paymentRefused: .refundDue
        case .stockWithdrawn(let step) where step.stamp != nil && step.units > 0: .stockWithdrawn
        case .poolFunded(_, _, _, _, _, .some): .stockRefilled
        case .sliceResolved(_, _, _, _, let resolved?):
            resolved.family == .rain ? .rainResolved : .stockResolved
        default: nil
        }
    }

    /// - Parameter isExempt: called only for an event that would count as missing.
    private func expect(
        _ type: EventType, of header: EntryHeader, _ report: inout AuditReport,
        unless isExempt: () throws -> Bool = { false }
    ) throws {
        let (shard, id) = (header.shard, EntryID.of(shard: header.shard, sequence: header.sequence))
        _ = try rows.open(shard, at: header.sequence, countsOlder: false)
        while let row = try rows.peek(shard), row.id < id { rows.pop(shard) }
        if try rows.peek(shard)?.id == id {
            report.events += 1
        } else if try !mayHaveExpired(id, ageMs: nowMs - header.timeMs) {
            if try isExempt() { return }
            report.add(
                .eventMissing, "event \(shard)-\(header.sequence)", "row", expected: type.rawValue,
                found: "none")
        } else {
            report.expiredEvents += 1
        }
    }

    private func mayHaveExpired(_ id: Int64, ageMs: Int64) throws -> Bool {
        // An event from the future is deleted with the old ones behind it.
        guard (0..<Self.gaplessMs).contains(ageMs) else { return true }
        return try ageMs >= keptMs && id < oldestEvent(of: EntryID.shard(of: id))
    }

    private func oldestEvent(of shard: ShardID) throws -> Int64 {
        if let known = oldest[shard] { return known }
        let found = try engine.integers(
            "SELECT entry_id FROM outbox WHERE entry_id >= ? ORDER BY entry_id LIMIT 1",
            [.integer(EntryID.of(shard: shard, sequence: 0))])
        oldest[shard] = found.first ?? .max
        return found.first ?? .max
    }
}
