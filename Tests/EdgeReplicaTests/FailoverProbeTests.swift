import EdgeCluster
import EdgeTypes
import Testing

@testable import EdgeReplica

@Suite struct FailoverProbeTests {
    /// A node with a clock, which stands at Unix time 0 at first.
    private struct Node {
        var probe = FailoverProbe()
        var ms: Int64 = 0
        var turn = (place: 0, count: 1)
        var nowNs: UInt64 { UInt64(ms) * 1_000_000 }
        var reason: ArbiterFailure.Reason? { probe.failure(nowNs: nowNs)?.reason }

        mutating func startsProbe(isUrgent: Bool = false) -> Bool {
            let turn = turn
            let isDue = probe.startsProbe(nowNs: nowNs, wallMs: ms, isUrgent: isUrgent) { turn }
            if isDue { probe.began(nowNs: nowNs) }
            return isDue
        }

        mutating func call(_ result: FailoverProbe.Result) {
            probe.began(nowNs: nowNs)
            probe.ended(result, nowNs: nowNs)
        }

        /// Ticks until a time, while every probe ends at once. Returns the times of the probes.
        mutating func run(untilMs: Int64, _ failure: ArbiterFailure? = nil) -> [Int64] {
            var times: [Int64] = []
            while ms < untilMs {
                if startsProbe() {
                    times.append(ms)
                    probe.ended(.probe(failure), nowNs: nowNs)
                }
                ms += 50
            }
            return times
        }

        /// One of so many nodes that its next turn is far away. Its first probe has succeeded.
        static func waiting() -> Node {
            var node = Node(turn: (499, 500))
            _ = node.run(untilMs: 5_000)
            return node
        }
    }

    private let readOnly = ArbiterFailure(.readOnly, error: "read_only is on")

    @Test("after their first probes, nodes probe one at a time", arguments: [1, 3, 20])
    func turns(_ count: Int) {
        var all: [Int64] = []
        for place in 0..<count {
            var node = Node(turn: (place, count))
            let times = node.run(untilMs: 123_000)
            #expect(times.first == 0)
            #expect(times.count >= 3)
            all += times.dropFirst()
        }
        #expect(all.sorted() == Array(stride(from: 3_000, to: 123_000, by: 3_000)))
    }

    @Test("a node that has just started knows of no failure")
    func start() {
        var node = Node(ms: 3_600_000)
        #expect(node.reason == nil && node.probe.provedNs == nil)
        let starts = node.startsProbe()
        #expect(starts && node.reason == nil)
    }

    @Test("a failed probe is repeated after 1 s and then every 2 s, and reads do not hide it")
    func failure() {
        var node = Node(turn: (499, 500))
        let failed = node.run(untilMs: 30_000, readOnly)
        let pauses = zip(failed, failed.dropFirst()).map { $1 - $0 }
        #expect((1_000...1_250).contains(pauses[0]))
        #expect(pauses.dropFirst().allSatisfy { (2_000...2_450).contains($0) })
        #expect(Set(pauses).count > 3, "nodes do not keep in step")
        node.call(.read(nil))
        #expect(node.reason == .readOnly)
        let passed = node.run(untilMs: 60_000)
        #expect(passed.count == 1 && passed[0] <= 32_450)
        #expect(node.reason == nil && node.probe.lastError == "read_only is on")
    }

    @Test("a failed read counts at once, and a probe checks the server that comes back")
    func failedRead() {
        var node = Node.waiting()
        node.call(.read(ArbiterFailure(.unreachable, error: "down")))
        #expect(node.reason == .unreachable)
        node.call(.read(nil))
        _ = node.run(untilMs: 5_050, readOnly)
        #expect(node.reason == .readOnly)
    }

    @Test("failed reads back off, and are the only calls until one succeeds")
    func readsBackOff() {
        var node = Node.waiting()
        for leastMs: UInt64 in [250, 500, 1_000, 2_000, 2_000] {
            node.call(.read(readOnly))
            let pauseMs = (node.probe.readAgainNs - node.nowNs) / 1_000_000
            #expect((leastMs...leastMs * 6 / 5).contains(pauseMs))
            let probes = node.run(untilMs: node.ms + Int64(pauseMs))
            #expect(probes.isEmpty)
        }
        node.call(.read(ArbiterFailure(.switchover, error: "n2 has not agreed")))
        #expect(node.probe.readAgainNs <= node.nowNs + 300_000_000, "a switchover gets on")
        node.call(.read(nil))
        let starts = node.startsProbe()
        #expect(starts && node.probe.readAgainNs == 0)
    }

    @Test(
        "a failover's probe waits neither for its turn nor for other calls, and has its own start")
    func urgent() {
        var node = Node.waiting()
        node.probe.began(nowNs: node.nowNs)
        let (usual, urgent) = (node.startsProbe(), node.startsProbe(isUrgent: true))
        #expect(!usual && urgent)
        node.probe.ended(.read(nil), nowNs: 5_100_000_000)
        node.probe.ended(.probe(nil), nowNs: 5_300_000_000)
        #expect(node.probe.lastWriteNs == 5_100_000_000...5_300_000_000)
    }

    @Test("a call without a reply is a failure after 8 s, but a queue that moves is none")
    func silence() {
        var node = Node.waiting()
        for _ in 0..<2 { node.probe.began(nowNs: node.nowNs) }
        node.ms += 7_950
        #expect(node.reason == nil)
        node.probe.ended(.changed, nowNs: node.nowNs)
        node.ms += 7_950
        #expect(node.reason == nil)
        node.ms += 50
        #expect(node.reason == .noReply)
        node.probe.ended(.read(nil), nowNs: node.nowNs)
        #expect(node.reason == nil)
    }

    @Test("a probe waits for real changes, unless they fail")
    func changesComeFirst() {
        var node = Node()
        node.probe.began(nowNs: 0)
        let during = node.run(untilMs: 7_000)
        #expect(during.isEmpty)
        node.probe.ended(.changeFailed, nowNs: node.nowNs)
        node.probe.began(nowNs: node.nowNs)
        let (first, second) = (node.startsProbe(), node.startsProbe())
        #expect(first && !second)
    }

    @Test("a real change ends a failure")
    func changeIsProof() {
        var node = Node()
        _ = node.run(untilMs: 50, readOnly)
        node.call(.changed)
        #expect(node.reason == nil && node.probe.provedNs == node.nowNs)
    }

    @Test("an operator who keeps asking gets a probe every 3 s")
    func requests() {
        var node = Node.waiting()
        var times: [Int64] = []
        while node.ms < 12_000 {
            node.probe.request(nowNs: node.nowNs)
            times += node.run(untilMs: node.ms + 50)
        }
        #expect(times == [5_000, 8_000, 11_000])
    }

    @Test("the arbiter is proved by a recent write, and away while it hangs or rejects writes")
    func health() {
        var node = Node()
        var health: ArbiterHealth { node.probe.health(nowNs: node.nowNs) }
        #expect(health == .unproved)
        node.call(.changed)
        #expect(health == .proved)
        node.ms = 3_000
        #expect(health == .unproved)
        node.call(.changed)
        node.probe.began(nowNs: node.nowNs)
        node.ms += 499
        #expect(health == .proved)
        node.ms += 1
        #expect(health == .unproved)
        node.ms = 10_999
        #expect(health == .overdue, "a slow arbiter holds up no failover")
        node.ms += 1
        #expect(health == .away)
        node.probe.ended(.changeFailed, nowNs: node.nowNs)
        #expect(health == .doubted)
        _ = node.run(untilMs: 12_000, ArbiterFailure(.locked, error: "locked"))
        #expect(health == .away)
        _ = node.run(untilMs: 14_000, ArbiterFailure(.readOnly, error: "read-only"))
        #expect(health == .away)
        _ = node.run(untilMs: 16_000)
        #expect(health == .proved)
        node.call(.read(ArbiterFailure(.unreachable, error: "down")))
        #expect(health == .away)
    }
}
