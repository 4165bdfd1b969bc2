import EdgeTypes
import Testing

@testable import CoreTestSupport

extension Ask {
    fileprivate func before(_ ms: UnixMs) -> Ask {
        var ask = self
        ask.request.deadline = CallDeadline(ms: ms)
        return ask
    }
}

@Suite("Grabs and reservations with a deadline")
struct DeadlineTests {
    private let t0 = TestNode.startMs

    @Test(
        "an expired copy takes nothing on any core, and gets the result of a copy that has won",
        arguments: [false, true], 0..<2)
    func expiry(isSale: Bool, core: Int) {
        let node = TestNode(cores: 2)
        let pool: Ask =
            isSale ? .stock("a", units: 5, limit: 2) : .rain("a", fen: 500, count: 5, limit: 2)
        #expect(node.send(pool).isOK)
        node.entryCore = core
        let tap: Ask = isSale ? .reserve("a", 1, 1, "k") : .grab("a", 1, "k")
        let entries = node.journal.count
        let late = node.send(tap.before(t0 - 1))
        #expect(late.failure == .tryAgain && late.body == .text(CallDeadline.expiredText))
        #expect(node.journal.count == entries)
        let first = node.send(tap.before(t0))
        #expect(first.result == (isSale ? .reserved : .granted))
        node.nowMs += 60_000
        let again = node.send(tap.before(t0))
        #expect(again.result == .repeat && again.order == first.order && again.fen == first.fen)
    }

    @Test("a request keeps its deadline and its listener's verdict apart")
    func encoding() {
        let latest = CallDeadline(ms: UnixMs(CallDeadline.rangeMs.upperBound))
        var request = Ask.grab("a", 1).before(latest.ms).request
        #expect(request.mayWin == nil)
        for verdict in [true, false, nil] {
            request.mayWin = verdict
            #expect(request.mayWin == verdict && request.deadline == latest && !request.isExcluded)
        }
        request.exclude()
        #expect(request.isExcluded && request.mayWin == false && request.deadline == latest)
        // Without a deadline, the value is the one that nodes of earlier releases read.
        request.deadline = CallDeadline()
        #expect(request.amountFen == -4)
    }
}
