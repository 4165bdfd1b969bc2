import EdgeMachine
import EdgeMemory
import EdgeTypes
import Testing

@testable import CoreTestSupport

@Suite("Deadlines of requests, and stalled commits")
struct DeadlineTests {
    private let timeout = RequestTimeout()

    /// The number of sweeps until some requests are due, and the number after the last of them.
    private func firstExpiry(
        _ deadlines: inout RequestDeadlines, replied: UInt32, next: UInt32
    ) -> [UInt32] {
        for sweeps in UInt32(1)...100 {
            if let end = deadlines.sweep(replied: replied, next: next, timeout) {
                return [sweeps, end]
            }
        }
        return []
    }

    @Test("a request ends at its ninth sweep, also where numbers wrap", arguments: [0, UInt32.max])
    func expires(first: UInt32) {
        var deadlines = RequestDeadlines()
        let early = deadlines.sweep(replied: first, next: first &+ 2, timeout)
        #expect(early == nil)
        let older = firstExpiry(&deadlines, replied: first, next: first &+ 5)
        #expect(older == [8, first &+ 2])
        let newer = firstExpiry(&deadlines, replied: first &+ 2, next: first &+ 5)
        #expect(newer == [1, first &+ 5])
    }

    @Test("a connection that always has requests in progress, and gets replies, loses none")
    func busy() {
        var deadlines = RequestDeadlines()
        for sweep in UInt32(0)..<100 {
            let end = deadlines.sweep(replied: sweep * 10, next: sweep * 10 + 70, timeout)
            #expect(end == nil)
        }
    }

    @Test("a wait lengthens the deadline of its request, and of no earlier one")
    func waits() {
        var deadlines = RequestDeadlines()
        deadlines.allow(waitMs: 10_000, for: 3, replied: 0, timeout)
        let earlier = firstExpiry(&deadlines, replied: 0, next: 6)
        #expect(earlier == [9, 3])
        // The requests behind it could not have had their replies before.
        let waiter = firstExpiry(&deadlines, replied: 3, next: 6)
        #expect(waiter == [20, 6])
    }

    @Test(
        "the wait for a turn shortens a deadline, but leaves at least one interval",
        arguments: [(0, 9), (2_000, 5), (60_000, 2)] as [(Int64, UInt32)])
    func backdated(waitedMs: Int64, sweeps: UInt32) {
        var deadlines = RequestDeadlines()
        deadlines.backdate(byMs: waitedMs, before: 2, replied: 0, timeout)
        let waiters = firstExpiry(&deadlines, replied: 0, next: 2)
        #expect(waiters == [sweeps, 2])
        let later = firstExpiry(&deadlines, replied: 2, next: 3)
        #expect(later == [9, 3])
    }

    @Test("a wait that has ended leaves later requests their usual deadline")
    func waitEnds() {
        var deadlines = RequestDeadlines()
        deadlines.allow(waitMs: 30_000, for: 0, replied: 0, timeout)
        let later = firstExpiry(&deadlines, replied: 1, next: 2)
        #expect(later == [9, 2])
    }

    private func stalled(
        _ watch: inout StallWatch, _ gate: CommitGate, sweeps: Int, isDiskFull: Bool = false
    ) -> UInt64 {
        for _ in 0..<sweeps {
            _ = watch.sweep(gate, isHeldBack: false, isDiskFull: isDiskFull, timeout)
        }
        return watch.stalled
    }

    @Test("a disk is stalled after 3 s without a commit, unless it is full, and until it commits")
    func disk() {
        var (watch, gate) = (StallWatch(), CommitGate(isReplicated: false))
        var seen = [stalled(&watch, gate, sweeps: 20)]
        gate.didSubmit(upTo: 128, syncs: true, isWatched: false)
        seen.append(stalled(&watch, gate, sweeps: 20, isDiskFull: true))
        seen.append(stalled(&watch, gate, sweeps: 6))
        seen.append(stalled(&watch, gate, sweeps: 1))
        gate.committed = 64
        seen.append(stalled(&watch, gate, sweeps: 1))
        #expect(seen == [0, 0, 0, 1, 0])
    }

    @Test("only the stream of the silent replica is stalled")
    func replica() {
        var (watch, gate) = (StallWatch(), CommitGate(isReplicated: true))
        var effects = EffectBuffer(capacity: 1)
        effects.streams = 4
        effects.released[1] = .max
        effects.released[3] = 63
        var last: UInt64 = 0
        for position in UInt64(1)...7 {
            effects.released[2] = position
            gate.noteReplicas(effects)
            last = stalled(&watch, gate, sweeps: 1)
        }
        #expect(last == 0b1000)
    }

    @Test("a core whose disk is stalled rejects requests and writes nothing, until it recovers")
    func rejects() {
        let node = TestNode()
        #expect(node.send(.rain("a", fen: 1_000, count: 10, min: 5)).isOK)
        let entries = node.journal.count
        node.stalledStreams = 1
        let rejected = node.send(.grab("a", 1))
        #expect(rejected.failure == .tryAgain && !rejected.waits)
        #expect(node.journal.count == entries)
        node.stalledStreams = 0
        #expect(node.send(.grab("a", 1)).result == .granted)
    }
}
