import EdgeMemory
import EdgeReconciler
public import EdgeTypes

/// The payments, refunds and payouts of a provider's bill, with an index by id. A line takes about 80 bytes.
public struct Bill {
    public enum Kind: UInt8, Sendable { case payment, refund, payout }

    public struct Total: Sendable {
        public var count = 0
        public var fen: Fen = 0

        mutating func add(_ amount: Fen) { (count, fen) = (count + 1, fen &+ amount) }
    }

    struct Entry {
        var fen: Fen
        var feeFen: Fen
        var idStart: UInt32
        var line: UInt32
        var idBytes: UInt8
        var kind: Kind
    }

    /// The ids of this many lines fit into 32 bits of offsets.
    private static let lineLimit = 16_000_000
    /// Both providers end their days at midnight in Beijing.
    private static let offsetMs: Int64 = 8 * 3_600_000

    public private(set) var payments = Total()
    public private(set) var refunds = Total()
    public private(set) var payouts = Total()
    /// The kinds of which it should list all.
    public internal(set) var kinds: Set<Kind> = []
    /// In days since 1970.
    private(set) var days: ClosedRange<Int>?
    private(set) var entries: [Entry] = []
    private let isDayGiven: Bool
    private var fees: Int64 = 0
    private var ids: [UInt8] = []
    /// Open addressing. A place holds the first entry of an id, or -1.
    private var index: [Int32] = []

    /// Reads a file. O(its size).
    ///
    /// - Parameter day: such as `2026-12-31`. A bill without readable dates needs it.
    /// - Throws: `BillError`.
    public init(path: String, day: String? = nil) throws {
        isDayGiven = day != nil
        days = day.flatMap { BillCell($0.utf8).day }.map { $0...$0 }
        if isDayGiven, days == nil { throw BillError("--date must be a day such as 2026-12-31") }
        let file = try BillFile(path: path)
        // Untouched pages take no memory, whereas an array that grows needs two copies.
        entries.reserveCapacity(1 << 21)
        ids.reserveCapacity(1 << 26)
        var isBill = false
        for member in try file.members() {
            var (trades, funds) = (BillParser(), FundsBillParser())
            func add(_ line: BillCell, to bill: inout Bill) throws {
                if !funds.hasHeader { try trades.add(line, to: &bill) }
                if !trades.hasHeader { try funds.add(line, to: &bill) }
            }
            let lines = BillLines()
            try file.read(member) { try lines.add($0) { try add($0, to: &self) } }
            try lines.add(nil) { try add($0, to: &self) }
            if try trades.finish() { isBill = true }
            if try funds.finish(&self) { isBill = true }
        }
        guard isBill else {
            throw BillError(
                "it has no header of a trade bill (交易账单 or 业务明细) or an account's bill (资金账单 or 账务明细); give one "
                    + "in an encoding that has kept its Chinese")
        }
        guard days != nil else { throw BillError("it has no lines; give its day with --date") }
        index = Array(repeating: -1, count: 2 * entries.count + 1)
        for number in entries.indices.reversed() {
            let entry = entries[number]
            let place = id(of: entry).withUnsafeBytes { self.place(entry.kind, $0) }
            index[place] = Int32(number)
        }
    }

    /// What the provider has kept, less what it has returned with refunds.
    public var feesFen: Fen { Self.rounded(fees) }

    public var firstDay: String { Self.text(of: days?.lowerBound ?? 0) }
    public var lastDay: String { Self.text(of: days?.upperBound ?? 0) }

    var period: Range<UnixMs> {
        func start(_ day: Int) -> UnixMs { Int64(day) * 86_400_000 - Self.offsetMs }
        return start(days?.lowerBound ?? 0)..<start((days?.upperBound ?? 0) + 1)
    }

    /// A time as the bills write it.
    static func text(ofMs timeMs: UnixMs) -> String {
        String(CloudEvent.time(timeMs + offsetMs).prefix(19).map { $0 == "T" ? " " : $0 })
    }

    private static func text(of day: Int) -> String {
        String(text(ofMs: Int64(day) * 86_400_000).prefix(10))
    }

    private static func rounded(_ amount: Int64) -> Fen {
        (amount &+ amount.signum() * BillCell.unitsPerFen / 2) / BillCell.unitsPerFen
    }

    mutating func cover(_ day: Int) throws {
        guard days?.contains(day) != true else { return }
        if isDayGiven {
            throw BillError("it is of \(Self.text(of: day)), but --date is \(firstDay)")
        }
        days = min(day, days?.lowerBound ?? day)...max(day, days?.upperBound ?? day)
    }

    mutating func add(_ kind: Kind, id: BillCell, fen: Fen, fee: Int64, line: Int) throws {
        guard entries.count < Self.lineLimit else {
            throw BillError("a bill may have \(Self.lineLimit) lines")
        }
        entries.append(
            Entry(
                fen: fen, feeFen: Self.rounded(fee), idStart: UInt32(ids.count),
                line: UInt32(clamping: line), idBytes: UInt8(id.count), kind: kind))
        ids += id
        fees &+= fee
        switch kind {
        case .payment: payments.add(fen)
        case .refund: refunds.add(fen)
        case .payout: payouts.add(fen)
        }
    }

    func id(of entry: Entry) -> BillCell { ids[Int(entry.idStart)...].prefix(Int(entry.idBytes)) }

    /// The first entry with this id.
    func find(_ kind: Kind, _ id: UnsafeRawBufferPointer) -> Int? {
        let number = index[place(kind, id)]
        return number < 0 ? nil : Int(number)
    }

    private func place(_ kind: Kind, _ id: UnsafeRawBufferPointer) -> Int {
        var place = Int(Hash64.reduce(Hash64.bytes(id, salt: 1), below: UInt64(index.count)))
        while index[place] >= 0, case let entry = entries[Int(index[place])],
            entry.kind != kind || !self.id(of: entry).elementsEqual(id)
        {
            place = (place + 1) % index.count
        }
        return place
    }
}
