import EdgeTypes
import Foundation
import Wallets

/// Reads the payouts of an account's bill: WeChat Pay's 资金账单 or Alipay's 账务明细.
///
/// A payout is known by the cashier's id. Other lines only count towards the bill's own summary.
struct FundsBillParser {
    private struct Columns {
        let isAlipay: Bool
        let separator: UInt8
        let count: Int
        let time: Int
        let id: Int
        let type: Int
        /// WeChat Pay has a direction and then an amount, and Alipay an income and then an expense.
        let money: Int
    }

    private struct Payout {
        var line: Int
        var day: Int?
        /// What was sent, less what has come back, and the same for its fees.
        var amount: Int64 = 0
        var fee: Int64 = 0
    }

    private static let directions = ["收入", "支出"]
    private static let titleLines = 100

    private var number = 0
    private var columns: Columns?
    /// By direction: the lines so far, and how many of them a summary has confirmed.
    private var totals: [(count: Int, amount: Int64)] = [(0, 0), (0, 0)]
    private var confirmed: [Int?] = [nil, nil]
    /// WeChat Pay names its totals in the line before them.
    private var isBeforeTotals = false
    private var payouts: [String: Payout] = [:]

    var hasHeader: Bool { columns != nil }

    mutating func add(_ line: BillCell, to bill: inout Bill) throws {
        number += 1
        do { try read(line, &bill) } catch let error as BillError {
            throw BillError("line \(number): \(error)")
        }
    }

    /// Adds the payouts to the bill. One that came back on a later day has a negative amount.
    ///
    /// - Returns: false if the text is no such bill.
    func finish(_ bill: inout Bill) throws -> Bool {
        guard columns != nil else { return false }
        guard confirmed == totals.map({ Optional($0.count) }) else { throw BillError.cutOff }
        bill.kinds.insert(.payout)
        for (id, payout) in payouts.sorted(by: { $0.value.line < $1.value.line })
        where payout.amount != 0 {
            try bill.add(
                .payout, id: BillCell(id.utf8), fen: payout.amount / BillCell.unitsPerFen,
                fee: payout.fee, line: payout.line, day: payout.day)
        }
        return true
    }

    private mutating func read(_ line: BillCell, _ bill: inout Bill) throws {
        guard let columns else {
            if number <= Self.titleLines { columns = try Self.columns(of: line) }
            return
        }
        let cells = line.cells(separatedBy: columns.separator)
        guard let first = cells.first(where: { !$0.bare.isEmpty })?.bareText else { return }
        if first.hasPrefix("#") {
            // Such as `#支出合计：2笔，共-6.00元`.
            guard let side = Self.directions.firstIndex(where: { first.contains($0 + "合计") })
            else { return }
            let amount = first.drop { $0 != "共" }.dropFirst().prefix { $0 != "元" }
            try confirm(side, BillCell(first.utf8).numbers(1).first, BillCell(amount.utf8))
        } else if first == "资金流水总笔数" {
            isBeforeTotals = true
        } else if isBeforeTotals {
            guard cells.count >= 5 else { throw BillError.cutOff }
            isBeforeTotals = false
            for side in 0..<2 {
                let count = cells[1 + 2 * side].amount.map { Int($0 / 100_000) }
                try confirm(side, count, cells[2 + 2 * side])
            }
        } else {
            try readMovement(cells, columns, &bill)
        }
    }

    private static func columns(of line: BillCell) throws -> Columns? {
        let readings = ",;\t|".utf8.map { ($0, line.cells(separatedBy: $0).map(\.columnName)) }
        guard
            let (separator, names) = readings.first(where: {
                $1.contains("资金流水单号") || $1.contains("账务流水号")
            })
        else { return nil }
        let isAlipay = names.contains("账务流水号")
        let wanted =
            isAlipay
            ? ["发生时间", "商户订单号", "业务类型", "收入金额", "支出金额"]
            : ["记账时间", "业务凭证号", "业务类型", "收支类型", "收支金额"]
        let places = wanted.compactMap(names.firstIndex)
        guard places.count == wanted.count, places[4] == places[3] + 1 else {
            throw BillError(
                "it needs the columns \(wanted.joined(separator: ", ")); use the bill as downloaded"
            )
        }
        try line.requireYuan(in: [places[3], places[4]], separatedBy: separator)
        return Columns(
            isAlipay: isAlipay, separator: separator, count: names.count, time: places[0],
            id: places[1], type: places[2], money: places[3])
    }

    private mutating func readMovement(_ given: [BillCell], _ columns: Columns, _ bill: inout Bill)
        throws
    {
        let cells = Self.aligned(given, columns)
        guard cells.count > max(columns.time, columns.id, columns.type, columns.money + 1) else {
            throw BillError("it has \(cells.count) of \(columns.count) cells; the bill is damaged")
        }
        let (left, right) = (cells[columns.money], cells[columns.money + 1])
        let side =
            columns.isAlipay
            ? (right.amount ?? 0 == 0 ? 0 : 1) : Self.directions.firstIndex(of: left.bareText)
        guard let side, let amount = (columns.isAlipay && side == 0 ? left : right).amount.map(abs)
        else { throw BillError("\(left.shown) and \(right.shown) are no income or expense") }
        if let day = cells[columns.time].day {
            try bill.cover(day)
        } else if bill.days == nil {
            throw BillError(
                "\(cells[columns.time].shown) does not begin with year, month and day; give the day with --date"
            )
        }
        totals[side] = (totals[side].count + 1, totals[side].amount &+ amount)
        let id = cells[columns.id].bareText
        guard Trade.kind(ofID: id) == .payout else { return }
        var payout = payouts[id] ?? Payout(line: number, day: cells[columns.time].day)
        let sent = side == 0 ? -amount : amount
        if cells[columns.type].bareText.contains("费") {
            payout.fee &+= sent
        } else {
            payout.amount &+= sent
        }
        payouts[id] = payout
    }

    /// Drops the cells that a comma in a free text has added.
    private static func aligned(_ cells: [BillCell], _ columns: Columns) -> [BillCell] {
        guard cells.count > columns.count else { return cells }
        if cells[0].first == UInt8(ascii: "`") {
            return cells.filter { $0.first == UInt8(ascii: "`") }
        }
        guard columns.isAlipay else { return cells }
        // The product's name is followed by the time, the peer and the amounts.
        let spare = (0...(cells.count - columns.count)).first {
            cells[columns.time + $0].day != nil && cells[columns.money + $0].amount != nil
        }
        return Array(cells[..<columns.time] + cells[(columns.time + (spare ?? 0))...])
    }

    private mutating func confirm(_ side: Int, _ count: Int?, _ amount: BillCell) throws {
        try BillError.check(lines: totals[side].count, count)
        try BillError.check(sum: totals[side].amount, of: Self.directions[side], amount)
        confirmed[side] = count
    }
}
