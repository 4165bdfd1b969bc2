import EdgeMachine
import EdgeMemory
import EdgeTypes
import Testing

@testable import Wallets

@Suite("The stored form of a trade")
struct WalletTradeFormatTests {
    /// A payment with a value in every cell.
    private func payment(_ state: Trade.State) throws -> Trade {
        let id = Trade.id(.payment, hash: String(repeating: "a", count: 32), shard: 1)
        func texts(_ count: Int) -> [Projection.Cell] { (1...count).map { .text("订单 \($0)") } }
        func numbers(_ count: Int64) -> [Projection.Cell] { (1...count).map { .integer($0) } }
        let head: [Projection.Cell] = [id, "payment", "wx", state.rawValue].map { .text($0) }
        let parts = [head, texts(10), numbers(8), texts(8), numbers(3), texts(1), numbers(1)]
        return try #require(Trade(row: Array(parts.joined())))
    }

    @Test("a row counts the bytes that it writes", arguments: Trade.State.allCases)
    func size(state: Trade.State) throws {
        let trade = try payment(state)
        let row = TradeBook.Row(trade: trade, sequence: 7, timeMs: 8)
        var fields = FieldWriter()
        row.write(to: &fields)
        #expect(row.encodedBytes == fields.bytes.count)
        var reader = FieldReader(fields.bytes)
        let read = TradeBook.Row(reading: &reader)?.trade
        #expect(read == (trade.isOpen ? trade : trade.withoutPendingFields))
        #expect(reader.isComplete)
    }

    @Test(
        "an account has fields of its own, unless its order is of 0.8.0", arguments: [true, false])
    func account(hasOwnBooks: Bool) throws {
        var order = try #require(OrderID(text: "1001z00000001"))
        order.rawValue &= ~OrderID.ownBooksBit
        if hasOwnBooks { order.rawValue |= OrderID.ownBooksBit }
        var terms = OrderAccount.Terms()
        (terms.listedFen, terms.goodsFen, terms.shippingFen, terms.discountFen) = (
            1, 1_000, 150, 50
        )
        (terms.payee, terms.feeWallet, terms.reference) = ("merchant:1", "platform:fees", "订单")
        terms.feeBasisPoints = 1_000
        func id(_ kind: Trade.Kind) -> String {
            Trade.id(kind, hash: String(repeating: "a", count: 32), shard: 1)
        }
        var account = OrderAccount(id: id(.order), order: order, terms: terms)
        var receipt = PaymentReceipt(id: id(.receipt), provider: "wx")
        receipt.transaction = "t"
        account.fund(by: receipt.id, through: hasOwnBooks ? receipt : nil, nowMs: 5)
        account.writeOff(totalFen: 40)
        account.hold(for: id(.case))
        account.reserve(refund: id(.repayment), fen: 330)
        let trade = account.trade
        #expect(
            [trade.transaction, trade.refunds, trade.reason, trade.wallet] == ["", "", "", ""])

        var fields = FieldWriter()
        trade.write(to: &fields)
        #expect(fields.bytes.first == (hasOwnBooks ? 0 : 22))
        #expect(trade.encodedBytes == fields.bytes.count)
        #expect(Trade(bytes: fields.bytes).flatMap { OrderAccount($0) }?.trade == trade)
        #expect(Trade(bytes: fields.bytes.dropLast()) == nil)
        #expect(Trade(trade.value) == trade)

        #expect(trade.row[6] == .text("1,1000,150,50,1000,40"))
        (account.fields.provider, account.fields.transaction) = ("", "")
        #expect(Trade(row: trade.row) == account.trade)
    }

    @Test("a compare-and-set compares exactly what the store has")
    func storedFields() throws {
        let trade = try payment(.pending)
        #expect(trade.withoutPendingFields == Trade(row: trade.row))
    }
}
