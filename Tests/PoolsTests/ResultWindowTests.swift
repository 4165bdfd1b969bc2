import Testing

@testable import Pools

@Suite("The window for a draw's results")
struct ResultWindowTests {
    private func spreadMs(_ entrants: Int, nextRoundMs: Int64? = nil, holdMs: Int64? = nil) -> Int64
    {
        ResultWindow.spreadMs(entrants: entrants, nextRoundMs: nextRoundMs, holdMs: holdMs)
    }

    @Test("the spread grows with the crowd, and leaves time for the next round and the payment")
    func limits() {
        let spreadsMs = [999, 1_000, 50_000, 9_000_000].map { spreadMs($0) }
        #expect(spreadsMs == [0, 100, 5_000, 30_000])
        #expect(spreadMs(50_000, nextRoundMs: 4_000) == 1_000)
        #expect(spreadMs(50_000, holdMs: 16_000) == 2_000)
    }

    @Test("a slice gets at most 10,000 queries a second", arguments: [5_000, 60_000, 300_000])
    func rate(entrants: Int) {
        var queriesBySecond = [Double](repeating: 0, count: 64)
        for count in stride(from: 100, through: entrants, by: 100) {
            // These 100 entrants ask evenly within the window of the JavaScript client.
            let spread = Double(spreadMs(count)) / 1_000
            let (start, end) = (0.5 + spread, 2.5 + 2 * spread)
            for second in queriesBySecond.indices {
                let overlap = min(end, Double(second + 1)) - max(start, Double(second))
                queriesBySecond[second] += 100 * max(0, overlap) / (end - start)
            }
        }
        #expect(abs(queriesBySecond.reduce(0, +) - Double(entrants)) < 1)
        #expect(queriesBySecond.allSatisfy { $0 <= 10_000 })
    }
}
