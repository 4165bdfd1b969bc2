import EdgeMachine
import EdgeMemory
import EdgeTypes

/// The trades of one shard: open and recent ones, and a filter of those that only the store has.
struct TradeBook: ~Copyable {
    struct Row: NamedRow, RecordBody {
        var trade: Trade
        /// The sequence and the time of its last change.
        var sequence: Int64
        var timeMs: UnixMs

        var name: Text64 { Text64(trade.id) }
        /// Since when a payout has had its place in its line.
        var waitingSinceMs: UnixMs { trade.waiting == .funds ? trade.createdMs : timeMs }
        var encodedBytes: Int { trade.encodedBytes + 16 }

        func write(to fields: inout FieldWriter) {
            trade.write(to: &fields)
            fields.put(sequence)
            fields.put(timeMs)
        }
    }

    /// The most open trades of a shard that new payments may add to.
    static let openLimit = 100_000
    /// Begins the section in a snapshot, where a number of rows would be otherwise.
    private static let marker = UInt64.max

    var rows = NamedTable<Row>()
    var forgotten = CuckooFilter()
    /// A store that has this sequence has all forgotten trades.
    var forgottenThrough: Int64 = 0

    // Only on the primary.
    /// When each open trade is due, by the monotonic clock.
    var dueTimes = TimingWheel()
    /// When each ended trade leaves memory.
    var endTimes = TimingWheel()
    var scan = TableScan()
    /// The slots of the open refunds and payouts, and of those among them that are stuck.
    var outgoing: Set<Int> = []
    var stuck: Set<Int> = []
    /// The slots of the payouts that wait for their payees.
    var unconfirmed: Set<Int> = []
    /// One for each provider that has had a payout.
    var lines: [PayoutLine] = []
    /// The slots of the open cases.
    var cases: Set<Int> = []
    /// The ids of those that are about a loss, by their orders.
    var lossCases: [String: Set<String>] = [:]
    /// The ids of the refunds that a transfer could record again, by `Trade.handRecordKey`.
    var reported: [UInt64: Set<String>] = [:]

    mutating func removeReported(_ id: String, _ key: UInt64) {
        reported[key]?.remove(id)
        if reported[key]?.isEmpty == true { reported[key] = nil }
    }

    /// The id of an open case about what the order has lost.
    func lossCase(of order: OrderID) -> String? {
        lossCases.isEmpty ? nil : lossCases[order.text]?.min()
    }

    mutating func addCase(_ slot: Int) {
        let trade = rows[slot].trade
        cases.insert(slot)
        if trade.problem == .lost { lossCases[trade.order, default: []].insert(trade.id) }
    }

    mutating func removeCase(_ slot: Int) {
        guard cases.remove(slot) != nil else { return }
        let trade = rows[slot].trade
        lossCases[trade.order]?.remove(trade.id)
        if lossCases[trade.order]?.isEmpty == true { lossCases[trade.order] = nil }
    }

    /// When a signal is due, by the monotonic clock.
    var dueMs: Int64 {
        lines.reduce(min(dueTimes.nextDeadlineMs, scan.dueMs)) { min($0, $1.dueMs) }
    }

    /// Puts a payout into its provider's line, or takes it out.
    mutating func updateLine(_ slot: Int, nowMs: Int64) {
        let row = rows[slot]
        let payout = row.trade
        let index = lines.firstIndex { $0.provider == payout.provider } ?? lines.count
        if index == lines.count { lines.append(PayoutLine(provider: payout.provider)) }
        lines[index].update(slot, row, nowMs: nowMs)
    }

    var isUnused: Bool { rows.count == 0 && forgottenThrough == 0 }

    func beginSnapshot() -> [any SnapshotSection] {
        guard !isUnused else { return [] }
        var sink = ByteSink(capacity: 256 + forgotten.sizeBytes)
        sink.append(integer: Self.marker)
        sink.append(integer: forgottenThrough)
        forgotten.write(into: &sink)
        return [ByteSection(bytes: Array(sink.bytes)), rows.beginCountedSnapshot()]
    }

    mutating func load(_ reader: inout FieldReader) -> Bool {
        var ahead = reader
        guard ahead.bits() == Self.marker else { return true }
        reader = ahead
        forgottenThrough = reader.integer()
        guard let filter = reader.nested({ try CuckooFilter(reading: &$0) }) else { return false }
        forgotten = filter
        return rows.load(&reader, row: Row.init(reading:))
    }
}

extension TradeBook.Row {
    init?(reading reader: inout FieldReader) {
        guard let trade = Trade(reading: &reader) else { return nil }
        self.init(trade: trade, sequence: reader.integer(), timeMs: reader.integer())
    }
}
