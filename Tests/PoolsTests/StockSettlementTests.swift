import EdgeTypes
import Pools
import Testing

@Suite("Refunds of payments that bought nothing")
struct StockSettlementTests {
    @Test("settlements made during a compaction survive it, a snapshot and a replay")
    func compaction() throws {
        let shop = StockShop()
        let (old, slot) = (shop.open(units: 50), shop.open(units: 50))
        for user: UserID in 0..<4 { _ = shop.pay(shop.order(old, user), "old") }
        let order = shop.order(slot, 1)
        for payment in ["p1", "p2", "p3"] { _ = shop.pay(order, payment) }
        shop.close(old)
        shop.archive(old)
        var settled: Fen = 0
        var isCompacted = false
        while !isCompacted {
            settled += 1
            #expect(shop.refund(order, "r\(settled)", 1, payment: "p2") == .outcome(.refunded))
            isCompacted = shop.book.compact(records: 1) != nil
        }
        let due = [
            DuePayment(payment: "p2", dueFen: 100 - settled),
            DuePayment(payment: "p3", dueFen: 100),
        ]
        #expect(shop.book.duePayments(of: order) == due)
        #expect(shop.book.checkBooks() == nil)
        let bytes = shop.snapshot()
        #expect(bytes == shop.replayed().snapshot())
        let loaded = StockShop()
        try bytes.withUnsafeBytes { try loaded.book.loadSnapshot($0, sequence: .max) }
        #expect(loaded.book.duePayments(of: order) == due)
        #expect(loaded.snapshot() == bytes)
        #expect(loaded.refund(order, "r1", 1, payment: "p2") == .outcome(.repeat))
        #expect(loaded.refund(order, "r1", 1, payment: "p3") == .error(.mismatch))
    }

    @Test("the oldest due payments are listed, and settling one makes room for the next")
    func listing() {
        let shop = StockShop()
        let order = shop.order(shop.open(), 1)
        _ = shop.cancel(order)
        for number in 0...DuePayment.listed { _ = shop.pay(order, "p\(number)") }
        #expect(shop.book.duePayments(of: order).last?.payment == "p99")
        _ = shop.refund(order, "r", 100, payment: "p0")
        let listed = shop.book.duePayments(of: order).map(\.payment)
        #expect(listed.first == "p1")
        #expect(listed.last == "p100")
    }
}
