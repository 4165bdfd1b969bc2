import EdgeLedger
import EdgeTypes
import Testing

@Suite("Text users as stores have them")
struct StoredUserTests {
    @Test("the number beside a text is the same in every release")
    func golden() { #expect(UserText("alice")?.storedNumber == 8_691_045_540_810_316_830) }

    @Test("a query about a text user reaches another node unchanged")
    func travels() {
        let text = UserText("\u{feff}张三")
        let claims = ArchivedQuestion(
            pool: "r", user: 9, isGrab: true, requestHash: 0, limit: 1, first: 1, last: 2,
            userText: text)
        #expect(StoreQuestion(claims.value) == .claims(claims))
        #expect(claims.user == text?.storedNumber)
        let ticket = Ticket(core: 0, generation: 0, connection: 0, position: 0)
        let orders = ArchivedOrders(
            Request(ticket: ticket, operation: .orders, user: 9), userText: text, last: 2)
        #expect(StoreQuestion(orders.value) == .orders(orders))
    }
}
