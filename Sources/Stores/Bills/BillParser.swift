import EdgeTypes
import Foundation

/// Reads the lines of one text into a `Bill`, and holds them against the text's own summary, so
/// that a damaged bill is never taken for a difference in the books.
struct BillParser {
    /// The names of WeChat Pay's totals, and of the columns that they add up.
    private static let totals = [
        "应结订单总金额": "应结订单金额", "退款总金额": "退款金额", "订单总金额": "订单金额",
        "申请退款总金额": "申请退款金额", "总交易额": "总金额", "总退款金额": "退款金额",
    ]
    private static let alipayTotal = "商家实收"
    private static let titleLines = 100

    private var number = 0
    private var layout: BillLayout?
    /// By `Bill.Kind`: the number of lines, and the sum of each column that has a total.
    private var counts = [0, 0]
    private var sums: [(place: Int, amounts: [Int64])] = []
    /// WeChat Pay names its totals in the line before them.
    private var totalNames: [String]?
    /// The lines that a summary has confirmed, by `Bill.Kind`.
    private var confirmed: [Int?] = [nil, nil]

    var hasHeader: Bool { layout != nil }

    mutating func add(_ line: BillCell, to bill: inout Bill) throws {
        number += 1
        do { try read(line, &bill) } catch let error as BillError {
            throw BillError("line \(number): \(error)")
        }
    }

    /// - Returns: false if the text is no bill, like the second file in Alipay's archive.
    func finish() throws -> Bool {
        guard layout != nil else { return false }
        guard confirmed != [nil, nil], confirmed.map({ $0 ?? 0 }) == counts else {
            throw BillError.cutOff
        }
        return true
    }

    private mutating func read(_ line: BillCell, _ bill: inout Bill) throws {
        guard let layout else { return try readTitle(line, &bill) }
        let cells = line.cells(separatedBy: layout.separator)
        // 0x1a ends the files of some old Windows programs, and counts as a blank.
        guard let first = cells.lazy.map(\.bare).first(where: { !$0.isEmpty }) else { return }
        if first.first == UInt8(ascii: "#") { return try readRemark(first.bareText, layout) }
        if let names = totalNames.take() { return try readTotals(zip(names, cells), layout) }
        if first.first ?? 0 >= 0x80, cells.contains(where: { $0.bare.starts(with: "总交易单数".utf8) }) {
            return totalNames = cells.map(\.columnName)
        }
        // A note that a user added below the summary.
        if !confirmed.contains(nil), cells.count(where: { !$0.bare.isEmpty }) < 4 { return }
        try readTrade(layout.aligned(cells), layout, &bill)
    }

    private mutating func readTitle(_ line: BillCell, _ bill: inout Bill) throws {
        guard number <= Self.titleLines else { return }
        if line.bareText.contains("起始日期"), let day = line.day { try bill.cover(day) }
        guard let found = try BillLayout(header: line) else { return }
        try line.requireYuan(in: found.amountColumns, separatedBy: found.separator)
        layout = found
        bill.kinds.formUnion(found.kinds)
        let added = found.isAlipay ? [Self.alipayTotal] : Array(Self.totals.values)
        sums = found.names.indices.filter { added.contains(found.names[$0]) }.map { ($0, [0, 0]) }
    }

    private mutating func readTrade(_ cells: [BillCell], _ layout: BillLayout, _ bill: inout Bill)
        throws
    {
        let (kind, id, payment, fen) = try layout.trade(cells)
        let day = cells[layout.time].day
        if let day {
            try bill.cover(day)
        } else if bill.days == nil {
            throw layout.problem(
                cells, layout.time,
                "does not begin with year, month and day; give the day with --date")
        }
        counts[Int(kind.rawValue)] += 1
        for index in sums.indices {
            sums[index].amounts[Int(kind.rawValue)] &+= try layout.amount(cells, sums[index].place)
        }
        // Alipay writes what it takes as a negative amount.
        let fee = cells[layout.fee].bare.isEmpty ? 0 : try layout.amount(cells, layout.fee)
        try bill.add(
            kind, id: id, payment: payment, fen: fen, fee: layout.isAlipay ? -fee : fee,
            couponFen: layout.couponFen(cells, of: kind, fen: fen), line: number, day: day)
    }

    // MARK: Summaries

    private mutating func readTotals(
        _ totals: some Sequence<(String, BillCell)>, _ layout: BillLayout
    ) throws {
        for (name, cell) in totals {
            if name == "总交易单数" {
                try BillError.check(
                    lines: counts[0] + counts[1], cell.amount.map { Int($0 / 100_000) })
                confirmed = counts
            } else if let sum = sums.first(where: { layout.names[$0.place] == Self.totals[name] }) {
                try BillError.check(
                    sum: sum.amounts[0] &+ sum.amounts[1], of: layout.names[sum.place], cell)
            }
        }
    }

    /// Alipay ends with `#交易合计：2笔，商家实收共6.00元，…`, and the same for refunds.
    private mutating func readRemark(_ text: String, _ layout: BillLayout) throws {
        guard let kind = ["交易合计", "退款合计"].firstIndex(where: { text.contains($0) }) else { return }
        try BillError.check(lines: counts[kind], BillCell(text.utf8).numbers(1).first)
        confirmed[kind] = counts[kind]
        guard let sum = sums.first, let name = text.range(of: Self.alipayTotal) else { return }
        let total = text[name.upperBound...].drop { !"-0123456789".contains($0) }.prefix {
            $0 != "元"
        }
        try BillError.check(sum: sum.amounts[kind], of: Self.alipayTotal, BillCell(total.utf8))
    }
}

/// The errors of a bill that disagrees with its own summary.
extension BillError {
    static var cutOff: Self {
        Self("the summary after its last line is missing, so it may be cut off; download it again")
    }

    static func check(lines: Int, _ stated: Int?) throws {
        guard lines != stated else { return }
        throw BillError(
            "the summary counts \(stated.map(String.init) ?? "no") lines, but there are \(lines); "
                + "lines were lost or added, so download the bill again")
    }

    static func check(sum: Int64, of column: String, _ stated: BillCell) throws {
        guard sum.magnitude != stated.amount?.magnitude else { return }
        throw BillError(
            "\(column) adds up to \(sum / BillCell.unitsPerFen) fen, but the summary says "
                + "\(stated.shown) yuan; amounts were changed, so download the bill again")
    }
}
