import EdgeMemory
import EdgeTypes
import Pools
import Testing

@Suite("Copies of a stock book that goes on changing")
struct StockCopyTests {
    /// A copy under way, and what it must come to.
    private final class Reader {
        private let shop: StockShop
        private let expected: [UInt8]
        private var copy: StockCopy
        private var sink = ByteSink()
        private(set) var progress = StockCopy.Progress.partial

        init(_ shop: StockShop) {
            self.shop = shop
            expected = shop.snapshot()
            copy = shop.book.beginCopy()
        }

        /// - Returns: the bytes that it has grown by.
        @discardableResult
        func read(_ bytes: Int) -> Int {
            guard progress == .partial else { return 0 }
            let before = sink.count
            progress = shop.book.continueCopy(&copy, bytes: bytes, into: &sink)
            return sink.count - before
        }

        func endsAsItBegan() -> Bool {
            read(.max)
            return progress == .whole && Array(sink.bytes) == expected
                && copy.totalBytes == expected.count && StockShop().load(expected) == nil
        }
    }

    enum Change: CaseIterable {
        case pay, cancel, expire, payLate, withdraw, refund, restock, payTwice
    }

    @Test("what becomes of an order is not in it", arguments: Change.allCases)
    func change(_ change: Change) {
        let shop = StockShop()
        let slot = shop.open()
        let expired = shop.order(slot, 1)
        shop.nowMs += 3_600_000
        shop.expire()
        let (open, paid) = (shop.order(slot, 2), shop.order(slot, 3))
        _ = shop.pay(paid, "first")
        let reader = Reader(shop)
        let entries = shop.journal.count
        switch change {
        case .pay: _ = shop.pay(open, "p")
        case .cancel: _ = shop.cancel(open)
        case .expire:
            shop.nowMs += 3_600_000
            shop.expire()
        case .payLate: _ = shop.pay(expired, "p")
        case .withdraw: _ = shop.cancel(expired)
        case .refund: _ = shop.refund(paid, "x", 100)
        case .restock: _ = shop.refund(paid, "x", 0, restock: 1)
        case .payTwice: _ = shop.pay(paid, "second")
        }
        #expect(shop.journal.count == entries + 1)
        #expect(reader.endsAsItBegan())
    }

    @Test("copies that overlap each hold their own moment", arguments: 1...6 as ClosedRange<UInt64>)
    func overlapping(seed: UInt64) {
        var random = StockRandom(seed: seed)
        let shop = StockShop()
        let slot = shop.open(units: 10_000, holdMs: 400_000)
        var orders: [OrderID] = []
        var readers: [Reader] = []
        for turn in 0..<900 {
            shop.nowMs += 1_000
            shop.expire()
            orders.append(shop.order(slot, UserID(turn), 2))
            let order = orders[random.next(below: orders.count)]
            switch random.next(below: 4) {
            case 0: _ = shop.cancel(order)
            case 1: _ = shop.refund(order, "x\(turn)", 100, restock: 1)
            default: _ = shop.pay(order, "payment-\(turn)")
            }
            if turn % 70 == 0 { readers.append(Reader(shop)) }
            // Given up.
            if turn % 300 == 299 { readers.removeLast() }
            for reader in readers { #expect(reader.read(random.next(below: 120)) < 600) }
        }
        #expect(readers.count { $0.progress == .partial } > 2)
        for reader in readers { #expect(reader.endsAsItBegan()) }
    }

    /// Three closed sales whose paid orders take turns in the log.
    private static func sold() -> StockShop {
        let shop = StockShop()
        let slots = (0..<3).map { _ in shop.open(units: 100) }
        for user in 0..<300 {
            _ = shop.pay(shop.order(slots[user % 3], UserID(user)), "payment-\(user)")
        }
        for slot in slots { shop.close(slot) }
        return shop
    }

    @Test("orders that are archived meanwhile are in it, those of before are not")
    func archived() {
        let shop = Self.sold()
        var readers: [Reader] = []
        for slot in 0..<3 {
            readers.append(Reader(shop))
            for reader in readers { reader.read(2_000) }
            shop.archive(slot)
        }
        for reader in readers { #expect(reader.endsAsItBegan()) }
    }

    @Test("a compaction breaks it, and the next one is whole")
    func compacted() {
        let shop = Self.sold()
        shop.archive(0)
        let reader = Reader(shop)
        reader.read(2_000)
        shop.compact()
        let next = Reader(shop)
        reader.read(2_000)
        #expect(reader.progress == .broken)
        #expect(next.endsAsItBegan())
    }
}
