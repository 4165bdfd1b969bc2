import EdgeMachine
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

    @Test("a compare-and-set compares exactly what the store has")
    func storedFields() throws {
        let trade = try payment(.pending)
        #expect(trade.withoutPendingFields == Trade(row: trade.row))
    }
}
