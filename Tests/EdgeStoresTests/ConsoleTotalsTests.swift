import EdgeLedger
import EdgeTypes
import StoresTestSupport
import Testing
import Wallets

@testable import EdgeStores
@testable import StoreQueries

@Suite("The console's totals and searches")
struct ConsoleTotalsTests {
    private typealias Store = RetentionStore
    private typealias Sum = DayTotals.Sum

    private func post(_ fen: Fen, _ kind: String, atMs: UnixMs, in store: Store) throws {
        let id = TransferID.bound(atMs: atMs) + "0000000000000001"
        for (wallet, change) in [("user:a", fen), ("user:b", -fen)] {
            try store.run(
                "INSERT INTO postings (wallet, transfer, peer, fen, kind, memo, posted_at) "
                    + "VALUES ('\(wallet)', '\(id)', 'x', \(change), '\(kind)', '', \(atMs))")
        }
    }

    /// Takes the smallest steps, and returns how many were needed.
    @discardableResult
    private func complete(_ totals: inout DayTotals, _ history: StoreHistory) throws -> Int {
        for steps in 1...1_000 {
            try totals.advance(in: history) { true }
            if totals.isComplete { return steps }
        }
        Issue.record("the totals make no progress")
        return .max
    }

    @Test("orders' totals equal the plain sums of the period", arguments: Store.Kind.allCases)
    private func orders(kind: Store.Kind) throws {
        let store = try Store(kind)
        let history = try StoreHistory(store.url)
        let times = try store.engine.integers("SELECT at FROM payments ORDER BY at", [])
        let period = times[times.count / 4]..<times[times.count * 3 / 4]
        func plain(_ rows: String) throws -> Sum {
            let all = try store.engine.integers(
                "SELECT fen FROM \(rows) AND at >= \(period.lowerBound) AND at < \(period.upperBound)",
                [])
            return Sum(count: Int64(all.count), fen: all.reduce(0, +))
        }
        var totals = DayTotals(period, pageRows: 4)
        try complete(&totals, history)
        #expect(try complete(&totals, history) == 1)
        #expect(totals.orders.paid.count > 4)
        #expect(try totals.orders.paid == plain("payments WHERE outcome IN ('captured', 'late')"))
        #expect(try totals.orders.refunded == plain("refunds WHERE payment IS NULL"))
    }

    @Test(
        "a lagging shard's postings count, and other days cost nothing",
        arguments: Store.Kind.allCases)
    private func postings(kind: Store.Kind) throws {
        let store = try Store(kind)
        let (history, dayMs) = (try StoreHistory(store.url), Store.startMs + Store.dayMs)
        for offset in Int64(-40)..<20 { try post(10, "gift", atMs: dayMs + 10 * offset, in: store) }
        try post(10, "gift", atMs: dayMs + Store.dayMs, in: store)
        var totals = DayTotals(dayMs..<dayMs + Store.dayMs, pageRows: 4)
        #expect(try complete(&totals, history) == 10)
        #expect(totals.postings == ["gift": Sum(count: 20, fen: 200)])

        let shard = try history.watermarks().shards[0]
        try post(7, "top_up", atMs: dayMs + 155, in: store)
        try store.run(
            "UPDATE watermarks SET sequence = sequence + 1, time = \(dayMs + 155) WHERE shard = \(shard)"
        )
        try complete(&totals, history)
        #expect(
            totals.postings == ["gift": Sum(count: 20, fen: 200), "top_up": Sum(count: 1, fen: 7)])
        try store.run(
            "UPDATE watermarks SET sequence = sequence + 1, time = \(dayMs + 999) WHERE shard = \(shard)"
        )
        #expect(try complete(&totals, history) <= 4)
    }

    @Test("a show keeps its pools after its room has left memory", arguments: Store.Kind.allCases)
    private func show(kind: Store.Kind) throws {
        let store = try Store(kind)
        let history = try StoreHistory(store.url)
        let sku = try history.stock()[0]
        try store.run(
            "INSERT INTO rooms VALUES ('r', 'closed', 'h', '春茶 100%', '', 50, \(Int64.max))")
        let events = [
            ("rain", "yesterday", "open", 10), ("rain", "yesterday", "closed", 20),
            ("stock", sku.sku, "open", 30), ("rain", "tonight", "closed", 60),
        ]
        for (index, (type, id, state, atMs)) in events.enumerated() {
            let data = #"{"type":"\#(type)","id":"\#(id)","state":"\#(state)","now":\#(atMs)}"#
            try store.run(
                "INSERT INTO room_events VALUES ('r', 'e1', \(index + 1), '\(data)', \(atMs))")
        }
        var show = ShowTotals(room: "r")
        try show.advance(epoch: "e2", in: history) { false }
        #expect(show.pools.map(\.id) == ["tonight", sku.sku])
        #expect(show.pools.map(\.isAttached) == [false, false])
        #expect(show.paid.fen > 0 && show.orders.count == 15)
        #expect((show.paid.fen, show.refundedFen) == (sku.paidFen, sku.refundedFen))
        #expect(try history.shows(matching: "茶 100%", limit: 5).count == 1)
        #expect(try history.shows(matching: "_", limit: 5).isEmpty)
    }

    @Test("a priced order counts with what it has cost", arguments: Store.Kind.allCases)
    private func pricedOrder(kind: Store.Kind) throws {
        let store = try Store(kind)
        let history = try StoreHistory(store.url)
        let order = try history.fetch(
            "SELECT order_id, sku, paid_fen, paid_at FROM orders "
                + "WHERE state = 'paid' AND refunded_fen = 0 LIMIT 1", []
        ) { (id: $0.text(0), sku: $0.text(1), fen: $0.integer(2), ms: $0.integer(3)) }[0]
        let event = #"{"type":"stock","id":"\#(order.sku)","state":"open","now":1}"#
        try store.run("INSERT INTO room_events VALUES ('r', 'e', 1, '\(event)', 1)")
        var day = DayTotals(Store.startMs - Store.dayMs / 2..<Store.startMs + Store.dayMs / 2)
        var show = ShowTotals(room: "r")
        func figures() throws -> [Int64] {
            try complete(&day, history)
            try show.advance(epoch: "e", in: history) { false }
            let (paid, refunded) = day.orders
            return [paid.count, paid.fen, refunded.fen, show.paid.fen, show.refundedFen]
        }
        let before = try figures()

        func add(
            _ kind: Trade.Kind, _ digit: String, _ state: String, way: Int = 0, fen: Fen,
            refunded: Fen = 0
        ) throws {
            try store.run(
                """
                INSERT INTO trades (id, kind, provider, state, order_id, reference, fen, refunded,
                    paid_at, ended_at)
                VALUES ('\(id(kind, digit))', '\(kind.rawValue)', 'downpour', '\(state)',
                    '\(order.id)', '\(way),0,0', \(fen), \(refunded), \(order.ms), \(order.ms))
                """)
        }
        func id(_ kind: Trade.Kind, _ digit: String) -> String {
            Trade.id(kind, hash: String(repeating: digit, count: 32), shard: 0)
        }
        try store.run(
            "UPDATE payments SET payment = '\(id(.receipt, "1"))' "
                + "WHERE order_id = '\(order.id)' AND outcome IN ('captured', 'late')")
        try add(.order, "1", "paid", fen: order.fen + 600, refunded: 70)
        try add(.repayment, "1", "succeeded", way: 3, fen: 70)
        try add(.repayment, "2", "failed", way: 3, fen: 5)
        try add(.repayment, "3", "succeeded", way: 4, fen: 9)
        try store.run("UPDATE watermarks SET sequence = sequence + 1")
        day = DayTotals(Store.startMs - Store.dayMs / 2..<Store.startMs + Store.dayMs / 2)
        #expect(try zip(figures(), before).map { $0 - $1 } == [0, 600, 70, 600, 70])

        try add(.repayment, "4", "succeeded", way: 1, fen: 3)
        try store.run("UPDATE watermarks SET sequence = sequence + 1")
        #expect(try figures()[2] == before[2] + 73)
    }

    @Test("a search of chat goes on from where it has stopped", arguments: Store.Kind.allCases)
    private func chat(kind: Store.Kind) throws {
        let store = try Store(kind)
        let history = try StoreHistory(store.url)
        for id in 10..<40 {
            try store.run(
                "INSERT INTO room_messages VALUES ('r', '\(id)', 'u', '\(id % 7 < 3 ? "加我WX" : "好茶")', 1)"
            )
        }
        var (found, next) = (0, String?.some("~"))
        while let id = next {
            let page = try history.messages(
                of: "r", matching: "我wx", before: id, limit: 2, scanLimit: 4)
            (found, next) = (found + page.found.count, page.next)
        }
        #expect(found == (10..<40).count { $0 % 7 < 3 })
    }
}
