import EdgeMemory
import EdgeTypes
import EdgeWire
import Testing

@testable import CoreTestSupport
@testable import EventDelivery

@Suite("From a core's entries to a group's reader")
struct EventDeliveryTests {
    private let core = DomainCore()

    init() throws { try core.pool("STOCK.CREATE s UNITS 999 PRICE 100 SLICES 1") }

    @Test("neither the tap nor the hub makes the text of an order's event")
    func noText() throws {
        let order = try core.order("STOCK.RESERVE s ann 1 r")
        let tapped = TappedCore(core)
        try tapped.run(
            "STOCK.RESERVE s bo 1 r", "ORDER.PAY \(order) p 100", "ORDER.REFUND \(order) a 30",
            "ORDER.REFUND \(order) b 20")
        let events = Array(tapped.pages.joined())
        try #require(events.count == 4)
        for event in events {
            guard case .unmade(let recent, _) = event.text, case .order = recent.content else {
                Issue.record("a text was made early: \(event.json)")
                continue
            }
            #expect((event.bytes / 2...event.bytes * 5 / 4).contains(event.json.utf8.count))
        }
        // The texts are made only now, and still show the order as each entry left it.
        #expect(events[2].json.contains(#""refundedFen":30"#))
        #expect(events[3].json.contains(#""refundedFen":50,"owedFen":20}"#))
    }

    @Test("the last payments of a closed sale need no store, also for orders older than the ring")
    func closedSale() throws {
        let orders = try ["ann", "bo"].map { try core.order("STOCK.RESERVE s \($0) 1 r") }
        let tapped = TappedCore(core)
        try tapped.run("STOCK.CLOSE s", "ORDER.PAY \(orders[0]) p", "ORDER.PAY \(orders[1]) q")
        #expect(tapped.pages.joined().count { $0.json.contains("order.paid") } == 2)
        // An erasure may have renamed the user by now, which only the store knows.
        try tapped.run("ORDER.REFUND \(orders[0]) a 30")
        #expect(tapped.pages.joined().count == 2)
    }

    @Test("at 1,000 events a second, none waits for a timer")
    func quiet() throws {
        let tapped = TappedCore(core)
        for user in 1...60 {
            tapped.passMillisecond()
            try tapped.run("STOCK.RESERVE s \(user) 1 r")
            try #require(tapped.pages.count == user)
        }
    }

    @Test("at 4,000 events a second, a reader gets one page in 3 ms")
    func busy() throws {
        let tapped = TappedCore(core)
        var before = 0
        for ms in 0..<70 {
            if ms == 40 { before = tapped.pages.count }
            for user in 1...4 { try tapped.run("STOCK.RESERVE s \(4 * ms + user) 1 r") }
            tapped.passMillisecond()
        }
        #expect(tapped.pages.count - before == 10)
        for _ in 0..<3 { tapped.passMillisecond() }
        #expect(tapped.pages.joined().count == 280)
    }

    @Test("a tap of all types decodes no record of a transfer")
    func skippedRecords() throws {
        let core = DomainCore(shards: 16)
        let events = StepEvents(Capture(types: EventTypes(EventType.allCases)))
        func decoded(after line: String) throws -> [Bool] {
            let start = core.journal.count
            _ = try core.settled(line)
            return try core.journal[start...].compactMap { header, entry in
                guard case .record = entry else { return nil }
                var sink = ByteSink()
                JournalCodec.encode(entry, header: header, into: &sink)
                return events.mayHaveEvent(record: try JournalFrame.parse(sink.bytes))
            }
        }
        #expect(try decoded(after: "timer.set t at 1700000000000").contains(true))
        let ofTransfer = try decoded(after: "wallet.transfer external:bank user:1 100 in")
        #expect(!ofTransfer.isEmpty && !ofTransfer.contains(true))
    }
}
