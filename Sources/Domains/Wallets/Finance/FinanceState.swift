import EdgeMachine
import EdgeMemory
import EdgeTypes

/// One shard's durable state of freezes, reversals, debts and the requests of staff.
struct FinanceState: ~Copyable {
    struct FrozenRow: NamedRow {
        var name: WalletName

        var encodedBytes: Int { name.encodedBytes }
        func write(to fields: inout FieldWriter) { fields.put(name) }
    }

    /// A leg of a reversal. After `WalletSettings.retentionMs`, only the store has it.
    struct LegRow: NamedRow {
        /// The id of the original transfer, or the name of a part of it.
        var name: Text64
        /// The `Attribution.key` of the reversal.
        var key: UInt64
        /// The payee's shard. An erasure changes the payee's name, but not this.
        var shard: ShardID
        var debtFen: Fen = 0
        /// When the payee's shard has reversed it.
        var timeMs: UnixMs = 0
        /// What it has reversed. Snapshots leave that out; it is then 0, and only the store has it.
        var fen: Fen = 0
    }

    /// True once the shard has had a record that changes this state. Snapshots then include it.
    var isUsed = false
    var isAllFrozen = false
    var frozen = NamedTable<FrozenRow>()
    /// The reversals of this shard's transfers, and the sum of their amounts.
    var begun = NamedTable<LegRow>()
    var begunFen: Fen = 0
    /// The reversals of credits to this shard's wallets: undecided (oldest first), and done.
    var asks: ArraySlice<Reversal> = []
    var done = NamedTable<LegRow>()
    /// The sequence of the last record that has removed a row of `begun` or `done`.
    var forgottenAt: Int64 = 0
    /// The sequences of the latest transfers whose replies had their ids.
    var identified = RecentRequests()
    /// The debts of this shard's debt wallets, and of the wallets that may lie on it.
    var debts = NamedTable<Debt>()
    /// Only on `StaffRequest.shard`.
    var staff = NamedTable<StaffRequest>()
    var approved = NamedTable<ApprovedTerms>()
    var prizes = NamedTable<PrizeValue>()

    // Only on the primary.
    /// By the monotonic clock: the earliest next announcement of debts, and the next look for old
    /// requests of staff.
    var nextDebtsMs: Int64 = 0
    var nextStaffMs: Int64 = 0
    /// When each row of `done` leaves memory.
    var doneTimes = TimingWheel()
    var scan = TableScan()

    var count: Int {
        frozen.count + begun.count + asks.count + done.count + staff.count + approvalCount
    }

    private var approvalCount: Int { approved.count + prizes.count }
    var hasExpiringStaff: Bool { staff.count + approved.count > 0 }

    /// By the monotonic clock.
    func wakeupMs(hasChangedDebts: Bool) -> Int64 {
        min(scan.dueMs, hasChangedDebts ? nextDebtsMs : .max, hasExpiringStaff ? nextStaffMs : .max)
    }

    @inline(__always)
    func isFrozen(_ wallet: WalletName) -> Bool {
        isAllFrozen || (frozen.count > 0 && frozen.find(wallet) != nil)
    }

    func beginSnapshot() -> [any SnapshotSection] {
        guard isUsed else { return [] }
        var fields = FieldWriter()
        fields.put(flag: isAllFrozen)
        fields.put(begunFen)
        fields.put(forgottenAt)
        fields.put(Int64(asks.count))
        for ask in asks { ask.write(to: &fields) }
        let sections: [any SnapshotSection] = [
            ByteSection(bytes: fields.bytes), frozen.beginCountedSnapshot(),
            begun.beginCountedSnapshot(), done.beginCountedSnapshot(), identified.beginSnapshot(),
        ]
        guard debts.count + staff.count + approvalCount > 0 else { return sections }
        let withStaff = sections + [debts.beginCountedSnapshot(), staff.beginCountedSnapshot()]
        guard approvalCount > 0 else { return withStaff }
        return withStaff + [approved.beginCountedSnapshot(), prizes.beginCountedSnapshot()]
    }

    mutating func load(_ reader: inout FieldReader) -> Bool {
        guard reader.hasMore else { return true }
        (isUsed, isAllFrozen, begunFen) = (true, reader.flag(), reader.integer())
        forgottenAt = reader.integer()
        for _ in 0..<reader.integer() {
            asks.append(Reversal(reading: &reader))
            guard reader.isIntact else { return false }
        }
        let isLoaded =
            frozen.load(&reader) { FrozenRow(name: $0.wallet()) }
            && begun.load(&reader, row: LegRow.init(reading:))
            && done.load(&reader, row: LegRow.init(reading:)) && identified.load(&reader)
        guard isLoaded, reader.hasMore else { return isLoaded }
        guard debts.load(&reader, row: Debt.init(reading:)),
            staff.load(&reader, row: StaffRequest.init(reading:))
        else { return false }
        guard reader.hasMore else { return true }
        return approved.load(&reader, row: ApprovedTerms.init(reading:))
            && prizes.load(&reader, row: PrizeValue.init(reading:))
    }
}

extension FinanceState.LegRow: RecordBody {
    init(reading reader: inout FieldReader) {
        self.init(
            name: reader.text(), key: reader.bits(),
            shard: ShardID(reader.integer(in: 0...Int64(Limits.shards - 1))), debtFen: reader.fen(),
            timeMs: reader.integer())
    }

    func write(to fields: inout FieldWriter) {
        fields.put(name)
        fields.put(bits: key)
        fields.put(Int64(shard))
        fields.put(debtFen)
        fields.put(timeMs)
    }
}
