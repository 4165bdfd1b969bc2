import EdgeMemory
public import EdgeTypes
import Foundation
import TextFiles
import Wallets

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
        /// In days since 1970.
        var day: UInt16
        /// A refund's id is followed by a space and the id of its payment.
        var idBytes: UInt16
        /// The first bytes of the id, by which the entry is found.
        var keyBytes: UInt16
        var kind: Kind
    }

    /// The most that a file may unpack to. Every line of every text in it counts, also an empty one.
    struct Limits {
        var lines = 16_000_000
        var bytes = 8 << 30
    }

    public private(set) var payments = Total()
    public private(set) var refunds = Total()
    public private(set) var payouts = Total()
    /// The kinds of which it should list all.
    public internal(set) var kinds: Set<Kind> = []
    /// In days since 1970.
    private(set) var days: ClosedRange<Int>?
    private(set) var entries: [Entry] = []
    /// The merchant's own unfunded coupons, for the entries that have one.
    private(set) var coupons: [(entry: Int, fen: Fen)] = []
    private let isDayGiven: Bool
    /// By day, and then by `Kind`.
    private var fees: [Int: [Int64]] = [:]
    private var ids: [UInt8] = []
    /// Open addressing. A place holds the first entry of an id, or -1.
    private var index: [Int32] = []

    /// Reads a file. O(its size).
    ///
    /// - Parameters:
    ///   - day: such as `2026-12-31`. A bill without readable dates needs it.
    ///   - charset: nil for the one in which providers give such a file.
    /// - Throws: `BillError`.
    public init(path: String, day: String? = nil, charset: Charset? = nil) throws {
        try self.init(BillFile(FileHandle(forReadingAtPath: path)), day: day, charset: charset)
    }

    /// Reads a bill that was downloaded.
    public init(content: [UInt8], day: String) throws {
        try self.init(BillFile(content: content), day: day, isFromProvider: true)
    }

    /// The bill of a day on which the provider has moved no money of these kinds.
    public init(emptyOn day: Int, kinds: Set<Kind>) {
        (isDayGiven, days, self.kinds, index) = (true, day...day, kinds, [-1])
    }

    init(
        _ file: BillFile, day: String?, charset: Charset? = nil, isFromProvider: Bool = false,
        limits: Limits = Limits()
    ) throws {
        isDayGiven = day != nil
        days = day.flatMap { BillCell($0.utf8).day }.map { $0...$0 }
        if isDayGiven, days == nil { throw BillError("--date must be a day such as 2026-12-31") }
        // Untouched pages take no memory, whereas an array that grows needs two copies.
        entries.reserveCapacity(1 << 21)
        ids.reserveCapacity(1 << 26)
        let charset = charset ?? file.declaredCharset
        var (trades, funds, lines) = (BillParser(), FundsBillParser(), try BillLines(charset))
        let unreadable = BillError(
            "read as \(charset.rawValue), a text in it has no header of a trade bill (交易账单 or 业务明细) "
                + "or an account's bill (资金账单 or 账务明细); give --encoding "
                + (charset == .gbk
                    ? "utf-8 for a bill from WeChat Pay"
                    : "gbk for CSV from Alipay or Chinese Excel")
                + ", or unpack an archive whose files differ in their encodings")
        var (isBill, isGarbled) = (false, false)
        var left = limits
        try file.read { piece in
            left.bytes -= piece?.count ?? 0
            guard left.bytes >= 0 else { throw BillError("a bill may have \(limits.bytes) bytes") }
            try lines.add(piece) { line in
                left.lines -= 1
                guard left.lines >= 0 else {
                    throw BillError("a bill may have \(limits.lines) lines, including empty ones")
                }
                if !funds.hasHeader { try trades.add(line, to: &self) }
                if !trades.hasHeader { try funds.add(line, to: &self) }
                guard !trades.hasHeader, !funds.hasHeader, !isGarbled else { return }
                isGarbled = String(validating: line, as: UTF8.self) == nil
            }
            guard piece == nil else { return }
            let (hasTrades, hasFunds) = (try trades.finish(), try funds.finish(&self))
            // A text without a header is skipped, such as Alipay's summary, unless it was misread.
            guard hasTrades || hasFunds || isFromProvider || (lines.isIntact && !isGarbled) else {
                throw unreadable
            }
            (isBill, isGarbled) = (isBill || hasTrades || hasFunds, false)
            (trades, funds, lines) = (BillParser(), FundsBillParser(), try BillLines(charset))
        }
        guard isBill else { throw unreadable }
        guard days != nil else { throw BillError("it has no lines; give its day with --date") }
        index = Array(repeating: -1, count: 2 * entries.count + 1)
        for number in entries.indices.reversed() {
            let entry = entries[number]
            let place = key(of: entry).withUnsafeBytes { self.place(entry.kind, $0) }
            index[place] = Int32(number)
        }
    }

    /// What the provider has kept, less what it has returned with refunds.
    public var feesFen: Fen { Self.rounded(fees.values.joined().reduce(0, &+)) }

    /// What the merchant's own coupons have covered, less their part of refunds.
    public var couponsFen: Fen {
        coupons.reduce(0) { $0 &+ (entries[$1.entry].kind == .refund ? -$1.fen : $1.fen) }
    }

    /// The fees of each day and kind that are not 0. Days are counted since 1970.
    public var dailyFees: [(day: Int, kind: Kind, fen: Fen)] {
        fees.sorted { $0.key < $1.key }.flatMap { day, amounts in
            zip([Kind.payment, .refund, .payout], amounts).map { (day, $0, Self.rounded($1)) }
        }.filter { $0.2 != 0 }
    }

    public var firstDay: String { Self.text(of: days?.lowerBound ?? 0) }
    public var lastDay: String { Self.text(of: days?.upperBound ?? 0) }

    var period: Range<UnixMs> {
        func start(_ day: Int) -> UnixMs { Int64(day) * 86_400_000 - ChinaTime.offsetMs }
        return start(days?.lowerBound ?? 0)..<start((days?.upperBound ?? 0) + 1)
    }

    /// True if the provider's clock, or a late notification, may put this time on another day.
    func isNearMidnight(_ timeMs: UnixMs) -> Bool {
        min(abs(timeMs - period.lowerBound), abs(timeMs - period.upperBound)) <= 300_000
    }

    /// What the merchant's account has gained by the bill's lines.
    public var netFen: Fen {
        payments.fen &- refunds.fen &- payouts.fen &- feesFen &- couponsFen
    }

    private static func text(of day: Int) -> String { BillDay(number: day).description }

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

    /// - Parameters:
    ///   - payment: of a refund. Only the cashier's numbers of refunds are unique without it.
    ///   - day: nil for the bill's first.
    mutating func add(
        _ kind: Kind, id: BillCell, payment: BillCell = [], fen: Fen, fee: Int64,
        couponFen: Fen = 0, line: Int,
        day: Int?
    ) throws {
        let day = day ?? days?.lowerBound ?? 0
        let whole = payment.isEmpty ? id : id + [0x20] + payment
        let isUnique =
            payment.isEmpty || Trade.kind(ofID: String(decoding: id, as: UTF8.self)) == .refund
        guard ids.count < Int(UInt32.max) else { throw BillError("its ids take more than 4 GiB") }
        if couponFen > 0 { coupons.append((entries.count, couponFen)) }
        entries.append(
            Entry(
                fen: fen, feeFen: Self.rounded(fee), idStart: UInt32(ids.count),
                line: UInt32(clamping: line), day: UInt16(clamping: day),
                idBytes: UInt16(whole.count), keyBytes: UInt16(isUnique ? id.count : whole.count),
                kind: kind))
        ids += whole
        if fee != 0 { fees[day, default: [0, 0, 0]][Int(kind.rawValue)] &+= fee }
        switch kind {
        case .payment: payments.add(fen)
        case .refund: refunds.add(fen)
        case .payout: payouts.add(fen)
        }
    }

    func id(of entry: Entry) -> BillCell { ids[Int(entry.idStart)...].prefix(Int(entry.idBytes)) }

    func key(of entry: Entry) -> BillCell { id(of: entry).prefix(Int(entry.keyBytes)) }

    /// The first entry with this key.
    func find(_ kind: Kind, _ id: UnsafeRawBufferPointer) -> Int? {
        let number = index[place(kind, id)]
        return number < 0 ? nil : Int(number)
    }

    private func place(_ kind: Kind, _ id: UnsafeRawBufferPointer) -> Int {
        var place = Int(Hash64.reduce(Hash64.bytes(id, salt: 1), below: UInt64(index.count)))
        while index[place] >= 0, case let entry = entries[Int(index[place])],
            entry.kind != kind || !key(of: entry).elementsEqual(id)
        {
            place = (place + 1) % index.count
        }
        return place
    }
}
