import EdgeTypes
import Foundation

/// The columns of a trade bill of WeChat Pay (交易账单) or Alipay (业务明细), found by their names.
struct BillLayout {
    let isAlipay: Bool
    let separator: UInt8
    let names: [String]
    /// WeChat Pay also has bills of only payments, and of only refunds.
    let kinds: Set<Bill.Kind>
    let time: Int
    let fee: Int
    private let transaction: Int
    private let kind: Int
    private let paid: Int
    private let refund: (id: Int, amount: Int)?
    /// By `Bill.Kind`: the column of the amount less the merchant's own unfunded coupons.
    private let settled: [Int?]
    private let currency: Int?
    private let product: Int?

    var amountColumns: [Int?] { [paid, fee, refund?.amount] + settled }

    /// Nil if the line is not a header.
    init?(header line: BillCell) throws {
        let readings = ",;\t|".utf8.map { ($0, line.cells(separatedBy: $0).map(\.columnName)) }
        guard
            let (separator, names) = readings.first(where: {
                $1.contains("微信订单号") || $1.contains("支付宝交易号")
            })
        else { return nil }
        func column(_ choices: String...) throws -> Int {
            guard let place = choices.compactMap(names.firstIndex).first else {
                throw BillError("the column \(choices[0]) is missing; use the bill as downloaded")
            }
            return place
        }
        (self.separator, self.names) = (separator, names)
        isAlipay = names.contains("支付宝交易号")
        (currency, product) = (names.firstIndex(of: "货币种类"), names.firstIndex(of: "商品名称"))
        // The other amounts are less coupons, and so differ from what the books have.
        paid = try column("订单金额", "总金额")
        settled = (isAlipay ? ["商家实收", "商家实收"] : ["应结订单金额", "退款金额"]).map(names.firstIndex)
        if isAlipay {
            (transaction, kind) = (try column("支付宝交易号"), try column("业务类型"))
            (time, fee) = (try column("完成时间"), try column("服务费"))
            (refund, kinds) = ((try column("退款批次号/请求号"), paid), [.payment, .refund])
            return
        }
        (transaction, kind) = (try column("微信订单号"), try column("交易状态"))
        (time, fee) = (try names.firstIndex(of: "退款申请时间") ?? column("交易时间"), try column("手续费"))
        refund = try names.firstIndex(of: "商户退款单号").map { ($0, try column("申请退款金额", "退款金额")) }
        kinds =
            refund == nil ? [.payment] : names[time] == "交易时间" ? [.payment, .refund] : [.refund]
    }

    /// Drops the cells that a comma in a free text has added.
    func aligned(_ cells: [BillCell]) throws -> [BillCell] {
        var cells = cells
        if cells.count > names.count, cells[0].first == UInt8(ascii: "`") {
            cells.removeAll { $0.first != UInt8(ascii: "`") }
        } else if cells.count > names.count, isAlipay, let product {
            // Two times follow the name of the product.
            let spare = (0...(cells.count - names.count)).first { shift in
                cells.dropFirst(product + 1 + shift).prefix(2).allSatisfy { $0.day != nil }
            }
            cells.removeSubrange(product..<(product + (spare ?? 0)))
        }
        let last = max(time, fee, transaction, kind, paid, refund?.id ?? 0, refund?.amount ?? 0)
        guard cells.count > last else {
            throw BillError("it has \(cells.count) of \(names.count) cells; the bill is damaged")
        }
        return cells + repeatElement([], count: max(0, names.count - cells.count))
    }

    func trade(_ cells: [BillCell]) throws -> (
        kind: Bill.Kind, id: BillCell, payment: BillCell, fen: Fen
    ) {
        if let currency, cells[currency].bareText.uppercased() != "CNY" {
            throw problem(cells, currency, "is not CNY, the only currency of the books")
        }
        switch (cells[kind].bareText.uppercased(), refund) {
        case ("SUCCESS", _), ("交易", _):
            return (.payment, try id(cells, transaction), [], try fen(cells, paid))
        case ("REFUND", let refund?), ("REVOKED", let refund?), ("退款", let refund?):
            // A refund that was made by hand at the provider may have no id of the merchant's.
            let place = ["", "0"].contains(cells[refund.id].bareText) ? transaction : refund.id
            return (
                .refund, try id(cells, place), try id(cells, transaction),
                abs(try fen(cells, refund.amount))
            )
        default: throw problem(cells, kind, "is not a payment, or a refund with its columns")
        }
    }

    /// The part of a payment or refund that the provider has not moved, because the merchant's own
    /// coupon covers it. A coupon that someone has funded is settled like cash.
    func couponFen(_ cells: [BillCell], of kind: Bill.Kind, fen totalFen: Fen) throws -> Fen {
        guard let place = settled[Int(kind.rawValue)] else { return 0 }
        return max(0, totalFen - abs(try fen(cells, place)))
    }

    func amount(_ cells: [BillCell], _ place: Int) throws -> Int64 {
        guard let amount = cells[place].amount else {
            throw problem(cells, place, "is not an amount")
        }
        return amount
    }

    private func fen(_ cells: [BillCell], _ place: Int) throws -> Fen {
        let (fen, rest) = try amount(cells, place).quotientAndRemainder(
            dividingBy: BillCell.unitsPerFen)
        guard rest == 0 else { throw problem(cells, place, "is not a whole number of fen") }
        return fen
    }

    private func id(_ cells: [BillCell], _ place: Int) throws -> BillCell {
        let id = cells[place].bare
        guard (1...255).contains(id.count), id.allSatisfy({ (0x21...0x7e).contains($0) }) else {
            throw problem(cells, place, "is not an id")
        }
        // A spreadsheet keeps 15 digits of a number: 4.2E+27, or 4200001234202610000000000000.
        let isNumber = id.allSatisfy { $0 &- 0x30 < 10 || ".,+Ee".utf8.contains($0) }
        let isPadded =
            id.count > 20 && id == cells[place] && id.dropFirst(15).allSatisfy { $0 == 0x30 }
        guard isNumber, isPadded || id.contains(where: ".,+".utf8.contains) else { return id }
        throw problem(
            cells, place,
            "has lost its last digits, because a spreadsheet took it for a number; use the bill as downloaded"
        )
    }

    func problem(_ cells: [BillCell], _ place: Int, _ text: String) -> BillError {
        BillError("\(names[place]) \(cells[place].shown) \(text)")
    }
}
