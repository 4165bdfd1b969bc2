import EdgeTypes
import Pools
import Testing

@Suite("Compaction of a stock book that goes on changing")
struct StockCompactionTests {
    private struct Sale {
        let shop = StockShop()
        let slot: Int
        /// All of one user.
        let expired: OrderID
        let paid: OrderID
        let open: OrderID

        /// Its orders take turns with those of a sale that is archived.
        init() {
            let (shop, old) = (shop, shop.open(units: 50))
            slot = shop.open(units: 500, limit: 9)
            func sellOld(_ users: Range<UserID>) {
                for user in users { _ = shop.pay(shop.order(old, user), "old") }
            }
            expired = shop.order(slot, 1, 1, "a")
            shop.nowMs += 3_600_000
            shop.expire()
            sellOld(0..<2)
            paid = shop.order(slot, 1, 2, "b")
            _ = shop.pay(paid, "first")
            open = shop.order(slot, 1, 1, "c")
            sellOld(2..<4)
            shop.close(old)
            shop.archive(old)
        }

        func make(_ change: Change) {
            switch change {
            case .pay: _ = shop.pay(open, "p")
            case .cancel: _ = shop.cancel(open)
            case .expire:
                shop.nowMs += 3_600_000
                shop.expire()
            case .payLate: _ = shop.pay(expired, "p")
            case .withdraw: _ = shop.cancel(expired)
            case .refund: _ = shop.refund(paid, "x", 200)
            case .restock: _ = shop.refund(paid, "x", 0, restock: 1)
            case .payTwice: _ = shop.pay(paid, "second")
            case .reserve: _ = shop.order(slot, 1, 1, "d")
            case .extend, .extendAndPay:
                let expiresMs = (shop.book.info(open)?.expiresMs ?? 0) + 5_000
                shop.commit(
                    .orderExtended(OrderExtended(order: open, expiresMs: expiresMs, requestHash: 1))
                )
                if change == .extendAndPay { _ = shop.pay(open, "p") }
            case .reprice:
                shop.control(slot) { $0.offer = Offer(priceFen: 7, holdMs: 9_000) }
                _ = shop.pay(shop.order(slot, 1, 1, "d"), "p")
            case .openAnother: _ = shop.order(shop.open(), 1)
            case .skipNumbers:
                if let entry = shop.book.afterLoss(epoch: 1, nowMs: 0) { shop.commit(entry) }
            case .archive:
                _ = shop.pay(open, "p")
                shop.close(slot)
                shop.archive(slot)
            }
        }

        /// Whether the book is what it would be without a compaction.
        var isAsReplayed: Bool {
            shop.book.checkBooks() == nil && shop.snapshot() == shop.replayed().snapshot()
        }
    }

    enum Change: CaseIterable {
        case pay, cancel, expire, payLate, withdraw, refund, restock, payTwice
        case reserve, openAnother, skipNumbers, archive, extend, extendAndPay, reprice
    }

    @Test("nothing is missed, between whichever two steps it happens", arguments: Change.allCases)
    func change(_ change: Change) {
        for steps in 1... {
            let sale = Sale()
            if (0..<steps).contains(where: { _ in sale.shop.compact(records: 1) }) {
                #expect(steps > 12, "a step reads one record")
                return
            }
            let entries = sale.shop.journal.count
            sale.make(change)
            #expect(sale.shop.journal.count > entries)
            while !sale.shop.compact(records: 1) {}
            #expect(sale.isAsReplayed, "after \(steps) steps")
            #expect(sale.shop.book.loggedOrders <= 4)
        }
    }

    @Test("it comes to its end though orders come faster than a step is long")
    func catchesUp() {
        let sale = Sale()
        let isDone = (0..<40 as Range<UserID>).contains { step in
            for user in 0..<5 as Range<UserID> {
                _ = sale.shop.pay(sale.shop.order(sale.slot, 10 + step * 5 + user), "p")
            }
            return sale.shop.compact(records: 1)
        }
        #expect(isDone && sale.isAsReplayed)
    }

    @Test("a slice that is archived meanwhile leaves with the next one")
    func archivedMeanwhile() {
        let sale = Sale()
        #expect(!sale.shop.compact(records: 5))
        sale.make(.archive)
        sale.shop.compact()
        #expect(sale.shop.book.loggedOrders == 3 && sale.shop.book.needsCompaction)
        sale.shop.compact()
        #expect(sale.shop.book.loggedOrders == 0 && !sale.shop.book.needsCompaction)
        #expect(sale.isAsReplayed)
    }
}
