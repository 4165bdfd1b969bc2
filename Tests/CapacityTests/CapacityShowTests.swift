import EdgeMachine
import EdgeTypes
import Rooms
import StrictYAML
import Testing

@testable import CapacitySimulator
@testable import EdgeServer
@testable import ScenarioFiles

@Suite("Capacity of a show")
struct CapacityShowTests {
    private static let show = """
        kind: show
        name: small
        viewers: 200
        join: 1s
        duration: 10s
        pools:
          - {name: rain, kind: rain, opens: 2s, packets: 20k, amount: 20000, taps: 2, limit: 2, reaction: 100ms}
          - {name: bag, kind: rain, opens: 3s, draw: 2s, packets: 5, amount: 500, share: 50%, reaction: 1s}
        slo: {p99: 5s, unserved: 1%}

        """

    private func read(_ keys: String = "", show: String = show, replicas: Int = 2) throws
        -> CapacityScenario
    {
        let head = "kind: capacity\nname: s\nnodes: 6\nshards: 64\nreplicas: \(replicas)\n"
        return try CapacityFileTests.read(head + "show: s.yaml\n" + keys, csv: show).scenario
    }

    private func run(_ scenario: CapacityScenario, costs: [String: UInt64] = [:]) -> CapacityResult
    {
        var calibration = Calibration.constant()
        calibration.node = NodeCosts()
        calibration.node?.showNs = BuiltInCosts.showNs.mapValues { _ in 0 }.merging(costs) { $1 }
        let result = scenario.run(seed: 1, calibration: calibration)
        #expect(result.contradictions == [])
        #expect(
            result.digest == scenario.run(seed: 1, calibration: calibration, queue: .heap).digest)
        return result
    }

    @Test("the model knows every request of a mix")
    func activities() {
        #expect(
            ShowScenario.Activity.allCases.allSatisfy {
                Audience.Call(rawValue: $0.rawValue) != nil
            })
        #expect(Audience.Call.allCases.map(\.index) == Array(0..<Audience.Call.count))
        #expect(MemoryLayout<InFlight>.stride == 64)
    }

    @Test("every built-in cost has been measured")
    func builtInCosts() {
        // `cold` replaces `sleep`, and a tap costs no more than the grab that the model has.
        let zeros = BuiltInCosts.showNs.filter { $0.value == 0 }.keys
        #expect(Set(zeros).isSubset(of: ["sleep", "tap"]))
        let calls = Set(Audience.Call.allCases.map(\.measuredAs.rawValue))
        let homes = ["chat", "gift.send", "gift.top", "rain.top", "room.messages", "stock.info"]
        let needed = calls.union(homes.map { $0 + "/home" })
        #expect(needed.subtracting(BuiltInCosts.showNs.keys).isEmpty)
    }

    @Test("viewers join, tap when the pools open, and send the mix")
    func mix() throws {
        let result = run(try read())
        let show = try #require(result.show)
        #expect(result.pools.map(\.granted) == [400, 5] && show.unservedPart == 0)
        let counts = ["subscribe", "room.messages", "draw.result"].map { show.requests[$0]?.count }
        #expect(counts == [200, 400, 100])
        #expect((240...330).contains(show.requests["room.like"]?.count ?? 0))
    }

    @Test("chat after the last grant is no lag of the store, but a slow database is")
    func storeLag() throws {
        var scenario = try read()
        #expect(run(scenario).settlement.storeSeconds < 1)
        scenario.storeRows = 50
        #expect(run(scenario).settlement.storeSeconds > 3)
    }

    @Test("equal reads share their work at the home, and chat does not")
    func home() throws {
        let reads = try read(show: Self.show + "mix: {room.messages: {every: 1s}}")
        #expect(run(reads, costs: ["room.messages/home": 20_000_000]).show?.unservedPart == 0)
        let chat = try read(show: Self.show + "mix: {chat: {share: 100%, every: 1s}}")
        let flooded = CapacityDiagnosis(chat, run(chat, costs: ["chat/home": 20_000_000]))
        #expect(flooded.judgement.objectives.contains { $0.name == "requests" && !$0.holds })
        #expect(flooded.causes(flooded.judgement).first?.contains("several rooms") == true)
    }

    /// 20,000 viewers who only do one thing, for 4 s.
    private func crowd(_ call: Audience.Call, perSecond: Double) throws -> CapacityScenario {
        var scenario = try read()
        let habit = Audience.Habit(
            call, perViewerAndSecond: perSecond / 20_000, timesNs: 0..<UInt64.max)
        scenario.pools = []
        scenario.audience = Audience(
            viewers: 20_000, present: 20_000, durationNs: 4_000_000_000, joinNs: 0,
            followsPage: false,
            habits: [habit])
        return scenario
    }

    @Test("a crowd's gifts gather on their shards, and each flush is a record for three more")
    func gifts() throws {
        let few = run(try crowd(.gift, perSecond: 100), costs: ["gift.record": 100_000])
        let many = try #require(run(try crowd(.gift, perSecond: 5_000)).show)
        let flushes = try #require(few.show?.giftFlushes)
        #expect(flushes > 350 && many.giftFlushes <= 64 * 17 && many.unservedPart == 0)
        // Three records, each with two ends in two copies.
        #expect(Int(few.cpu.loopsSeconds * 10_000 + 0.5) == 12 * flushes)
    }

    @Test("nodes shed the chat beyond the room's budget, and the report names that")
    func chatShare() throws {
        let scenario = try crowd(.chat, perSecond: 1.5 * Double(RoomBeat.chatPerSecond))
        let run = CapacityDiagnosis(scenario, run(scenario))
        #expect((0.15..<0.18).contains(run.result.show?.unservedPart ?? 0))
        #expect(run.causes(run.judgement).first?.hasPrefix("One room accepts") == true)
    }

    @Test("viewers get chat once a beat, and no more than the room's budget of bytes")
    func beat() throws {
        var scenario = try crowd(.chat, perSecond: 500)
        scenario.viewerBytes = nil
        let free = run(scenario, costs: ["push": 1_000])
        let beats = 4_000 / RoomBeat(viewers: 20_000, nodes: 6, callsPerSecond: 500).ms
        #expect(abs(free.cpu.loopsSeconds / 0.02 - Double(beats)) < 1.5)
        scenario.viewerBytes = 2_000
        #expect((8_000...11_000).contains(run(scenario).machines.messageBytes / 20_000))
        #expect(free.machines.messageBytes / 20_000 > 50_000)
    }

    @Test(
        "likes or chat that need four times the CPU are shed, and no grab is",
        arguments: ["room.like", "chat"])
    func classes(call: String) throws {
        let flood = "mix: {\(call): {share: 100%, every: 100ms, from: 1500ms}}"
        let scenario = try read(show: Self.show + flood)
        let result = run(scenario, costs: [call: 2_000_000 * UInt64(scenario.loops)])
        let unserved = try #require(result.show?.requests[call]?.unservedPart)
        // Shed likes add up in their phones, and are served later.
        #expect(call == "chat" ? (0.5..<0.95).contains(unserved) : unserved == 0)
        #expect(result.admission.shedRequests > 500)
        #expect(result.pools.map(\.granted) == [400, 5])
        // A shed grab would have waited for at least a second.
        #expect(result.percentileNs(99) < 500_000_000)
    }

    @Test("shed likes are sent again, and shed chat is not")
    func repeats() throws {
        func unserved(_ call: String) throws -> Double? {
            let burst = "mix: {\(call): {share: 100%, every: 1s, from: 6s, until: 7s}}"
            let scenario = try read(show: Self.show + burst)
            let result = run(scenario, costs: [call: 10_000_000 * UInt64(scenario.loops)])
            #expect(result.admission.shedRequests > 0)
            return result.show?.requests[call]?.unservedPart
        }
        #expect(try unserved("room.like") == 0)
        #expect(try unserved("chat") ?? 0 > 0.05)
    }

    @Test("the model's HTTP requests have the classes of the node's routes")
    func routes() {
        let routes: [Audience.Call: HTTPRoute] = [
            .stock: .stock(Text64()), .drawResult: .claims(Text64()),
            .order: .order(OrderID(rawValue: 0)),
        ]
        for (call, route) in routes { #expect(call.importance == route.importance) }
    }

    @Test("the viewers of a lost zone subscribe again", arguments: ["a", "b", "c"], [1, 2])
    func loss(zone: String, replicas: Int) throws {
        let result = run(try read("losses: [{zone: \(zone), at: 6s}]", replicas: replicas))
        let show = try #require(result.show)
        #expect(show.requests["subscribe"]?.count ?? 0 > 250)
        #expect(replicas == 1 || show.unservedPart == 0)
    }

    @Test("phones repeat their chat until a lost home is replaced", arguments: [false, true])
    func lostHome(isSilent: Bool) throws {
        let chatty = Self.show + "mix: {chat: {share: 50%, every: 1s}}"
        var repeated: [Int] = []
        for zone in ["a", "b", "c"] {
            let loss = "losses: [{zone: \(zone), at: 6s, silent: \(isSilent)}]"
            let scenario = try read(loss, show: chatty)
            let result = run(scenario)
            let show = try #require(result.show)
            #expect(show.unservedPart == 0)
            #expect(isSilent || CapacityJudgement(scenario, [result]).holds)
            if show.chatForLostHome > 0 { repeated.append(show.chatForLostHome) }
        }
        #expect(repeated.count == 1 && repeated.allSatisfy { $0 >= 50 })
    }

    @Test("the report names the returning phones first if their joins crowd out the mix")
    func returningPhones() throws {
        for (keys, isNamed) in [("losses: [{zone: a, at: 6s}]", true), ("", false)] {
            let scenario = try read(keys)
            let full = CapacityDiagnosis(scenario, run(scenario, costs: ["subscribe": 400_000_000]))
            let first = try #require(full.causes(full.judgement).first)
            #expect(first.contains("dial again") == isNamed)
        }
    }

    @Test("a distant arbiter lengthens a failover, unless the loss gives its time")
    func arbiter() throws {
        let waitsNs = try [("0ms", ""), ("500ms", ""), ("500ms", ", detected: 1s")].map {
            run(try read("links: {arbiter: \($0)}\nlosses: [{nodes: 1, at: 2s\($1)}]"))
                .percentileNs(90)
        }
        #expect(waitsNs[1] > max(waitsNs[0], waitsNs[2]) + 500_000_000)
    }

    @Test(
        "mistakes are named",
        arguments: [
            ("pools: []", show, "has the pools"), ("entrance: {via: http}", show, "WebSockets"),
            ("links: {arbiter: 1h}", show, "at most 10s"),
            ("", "kind: room", "not of kind show"), ("", show + "page: 7", "s.yaml"),
        ])
    func mistakes(keys: String, file: String, message: String) {
        let error = #expect(throws: StrictYAMLError.self) { try read(keys, show: file) }
        #expect(error?.description.contains(message) == true)
    }
}
