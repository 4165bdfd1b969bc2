import EdgeMachine
import EdgeReplica
import EdgeTypes
import Pools
import Testing

@Suite struct AccessMonitorTests {
    private func monitor() -> AccessMonitor {
        AccessMonitor(saved: nil, verifiesTokens: true, nowMs: 0)
    }

    @Test("while changes are announced, a node asks on news, after an error, and once a second")
    func news() throws {
        var monitor = monitor()
        func query(_ nowMs: Int64) -> AccessFollower? {
            monitor.tick(nowMs: nowMs, hearsNews: true).query
        }
        let first = try #require(query(0))
        _ = monitor.take(.body(.null), to: first, nowMs: 0)
        #expect(query(200) == nil)
        monitor.hasNews = true
        let second = try #require(query(400))
        _ = monitor.take(.error(.tryAgain, ""), to: second, nowMs: 400)
        let third = try #require(query(600))
        _ = monitor.take(.body(.null), to: third, nowMs: 600)
        #expect(query(1_400) == nil)
        #expect(query(1_600) != nil)
    }

    @Test("a query without a reply is repeated, and a long silence is reported once")
    func silence() throws {
        var monitor = monitor()
        func tick(_ nowMs: Int64) -> AccessMonitor.Turn {
            monitor.tick(nowMs: nowMs)
        }
        #expect(tick(0).query != nil)
        #expect(tick(20).query == nil)
        let query = try #require(tick(100).query)
        #expect(tick(30_000).warns)
        #expect(!tick(30_200).warns)
        #expect(monitor.take(.body(.null), to: query, nowMs: 31_000) != nil)
        #expect(monitor.standing == .current && monitor.readMs == 31_000)
    }
}
