import Testing

@testable import EdgeServer

@Suite("Grabs that wait for a silent store")
struct StoreSilenceTests {
    private var silence = StoreSilence()
    private let start = ContinuousClock.now

    private func at(_ ms: Int) -> ContinuousClock.Instant { start + .milliseconds(ms) }

    @Test("a request goes on waiting while other queries get replies")
    mutating func busy() {
        silence.queryEnded(succeeded: true, after: .seconds(2), now: at(700))
        let results = [750, 1_500].map { silence.givesUp(now: at($0)) }
        #expect(results == [false, true])
    }

    @Test("a silence outlasts a timeout, and ends with a reply or when it is old")
    mutating func silent() {
        _ = silence.givesUp(now: at(750))
        #expect(silence.isSilent(hasOpenQueries: true, now: at(9_000)))
        silence.queryEnded(succeeded: false, after: .seconds(9), now: at(9_000))
        #expect(silence.isSilent(hasOpenQueries: false, now: at(10_000)))
        #expect(!silence.isSilent(hasOpenQueries: false, now: at(20_000)))
        silence.queryEnded(succeeded: true, after: .zero, now: at(20_000))
        #expect(!silence.isSilent(hasOpenQueries: true, now: at(20_000)))
    }
}
