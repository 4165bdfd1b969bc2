import EdgeMemory
import EdgeTypes
import Testing

@testable import EdgeServer

@Suite struct LoopLoadTests {
    private func batch(requests: Int, connection: Int = 0) -> RequestBatch {
        var batch = RequestBatch(capacity: 4)
        let ticket = Ticket(core: 0, generation: 0, connection: UInt32(connection), position: 0)
        for _ in 0..<requests { batch.requests.append(Request(ticket: ticket, operation: .domain)) }
        return batch
    }

    /// Steps for two seconds, in which the callers take turns, and returns the last verdict.
    private func run(_ load: inout LoopLoad, requests: Int, everyUs: Int, callers: Int = 1) -> Bool
    {
        var isBusy = false
        for turn in 0...(2_000_000 / everyUs) {
            isBusy = load.step(
                batch(requests: requests, connection: turn % callers),
                nowNs: UInt64(turn * everyUs) * 1_000)
        }
        return isBusy
    }

    @Test(
        "only many callers at once make a loop busy",
        arguments: [
            (1, 500, false), (100, 40_000, false), (2, 5_000, false), (2, 1_000, true),
            (11, 12_000, true),
        ])
    func verdict(requests: Int, everyUs: Int, isBusy: Bool) {
        var load = LoopLoad()
        #expect(run(&load, requests: requests, everyUs: everyUs) == isBusy)
    }

    @Test(
        "a few callers make a loop busy even if they never share a step",
        arguments: [(1_000, true), (2_500, false)])
    func turns(everyUs: Int, isBusy: Bool) {
        var load = LoopLoad()
        #expect(run(&load, requests: 1, everyUs: everyUs, callers: 3) == isBusy)
    }

    @Test("a loop is calm 100 ms after a rush")
    func calmsDown() {
        var load = LoopLoad()
        _ = run(&load, requests: 10, everyUs: 1_000)
        let verdicts = [2_099, 2_100].map { load.step(batch(requests: 1), nowNs: $0 * 1_000_000) }
        #expect(verdicts == [true, false])
    }
}
