import EdgeMachine
import EdgeMemory
import EdgeTypes
import RoomTypes
import Testing

@testable import Rooms

extension Crowd {
    /// A room of 40 that behaves as one of 200,000. It accepts eight chat messages a second, unless
    /// the rates are off.
    fileprivate static func large(hubs: Int = 1, hasRates: Bool = false) -> Crowd {
        var settings = RoomSettings()
        settings.crowdScale = 5_000
        settings.sampleRate = RateLimit(perSecond: 5, burst: 5)
        if !hasRates { (settings.chatRate, settings.callRate) = (.off, .off) }
        let crowd = Crowd(40, hubs: hubs, settings)
        crowd.edit(.open(host: user(38), title: "", cover: ""))
        _ = crowd.replies(afterMs: 3_000)
        crowd.cluster.crossings = []
        return crowd
    }

    fileprivate static func chat(_ text: String) -> String {
        #""publish":{"channel":"room:a","data":{"text":"\#(text)"}}"#
    }

    /// A back end's gift, on another node than the room's home.
    fileprivate func give() { cluster.submit(.query(TestCluster.room, .host(viewer: nil)), on: 1) }

    /// One gift whose read gets no result yet, and a second one after it.
    fileprivate func giveDuringRead() {
        cluster.holdsResults = true
        give()
        cluster.pass(ms: 5)
        give()
    }

    fileprivate var hostReads: Int {
        asked.count { if case .call(_, .query(_, .shared(.host, _))) = $0 { true } else { false } }
    }

    /// For each gift that has its result, whether the room was live.
    fileprivate var foundHosts: [Bool] {
        cluster.results.compactMap { if case .host(let host) = $0 { host != nil } else { nil } }
    }

    fileprivate func batches(to node: UInt16) -> [RoomBatch] {
        cluster.crossings.compactMap {
            if $0.node == node, case .batch(let batch) = $0.message { batch } else { nil }
        }
    }

    fileprivate func items(to node: UInt16) -> [String] {
        batches(to: node).map(\.items).joined().map { String(decoding: $0.data, as: UTF8.self) }
    }

    /// The bytes of the bans and mutes that have gone between nodes.
    fileprivate var sanctionBytes: Int {
        var sink = ByteSink()
        for crossing in cluster.crossings {
            switch crossing.message {
            case .bans, .mutes, .banChanges, .muteChanges: crossing.message.encode(into: &sink)
            default: break
            }
        }
        return sink.count
    }
}

@Suite("The beat of a room")
struct BeatTests {
    /// Viewers, nodes and calls a second; the beat and the time between departures.
    static let rooms: [[Int]] = [
        [50, 3, 10, 0, 0], [500, 500, 10, 0, 0], [5_000, 3, 1_000, 0, 0], [200, 3, 5_000, 250, 60],
        [10_000, 1, 0, 100, 15], [1_000_000, 20, 5_000, 1_000, 60],
        [10_000_000, 500, 60_000, 1_000, 240],
    ]

    @Test("the beat follows viewers, nodes and traffic", arguments: rooms)
    func rule(row: [Int]) {
        let beat = RoomBeat(viewers: row[0], nodes: row[1], callsPerSecond: row[2])
        #expect([Int(beat.ms), Int(beat.gatherMs)] == Array(row[3...]))
        #expect(RoomBeat(ms: beat.ms, gatherMs: beat.gatherMs) == beat)
        #expect(beat.giftPauseMs(budgetMs: 0) == max(250, beat.ms - 50))
        let waitsMs = (Int64(0)..<500).map {
            beat.departureMs(after: beat.handoverMs(after: $0, node: 3), node: 3) - $0
        }
        #expect(waitsMs.allSatisfy { (0...250).contains($0) })
    }

    /// Viewers and the pause that the budget asks for; the pause after a `gifts` event.
    static let giftPauses: [[Int64]] = [
        [50, 100, 250], [50, 1_227, 1_227], [50, 9_000, 4_000], [50_000, 451, 950],
        [1_000_000, 950, 950], [1_000_000, 1_227, 1_950], [1_000_000, 9_000, 3_950],
    ]

    @Test(
        "a gifts event that waits for the budget still leaves with the chat", arguments: giftPauses)
    func giftPause(row: [Int64]) {
        let beat = RoomBeat(viewers: Int(row[0]), nodes: 3, callsPerSecond: 0)
        #expect(beat.giftPauseMs(budgetMs: row[1]) == row[2])
    }

    @Test("the nodes' shares add up to no more than the room's budget")
    func shares() {
        let viewers = [1, 10, 20_000, 90_000]
        let shares = viewers.map { RoomBeat.chatShare(viewers: $0, of: 110_011, nodes: 4) }
        #expect((39_990...RoomBeat.chatPerSecond).contains(shares.reduce(0, +)) && shares[0] > 0)
    }

    @Test("a node's chat, reads and likes leave together, and every call is served")
    func departures() {
        let crowd = Crowd.large()
        let before = crowd.cluster.records
        let commands = [Crowd.chat("x"), Crowd.rpc(.info), Crowd.rpc(.like)]
        let turns = crowd.cluster.turns(inMs: 2_400) {
            if case .call = $0 { true } else { false }
        } each: {
            crowd.send(commands[$0 % 3], from: $0 % 36)
        }
        #expect(turns == 10)
        #expect(crowd.replies(afterMs: 1_500).count(where: \.isResult) == 36)
        #expect(crowd.cluster.records - before == 160 && crowd.cluster.counters(1).gathered == 0)
        guard case .info(let info)? = crowd.cluster.call(.info(TestCluster.room)) else {
            Issue.record("the room has no info")
            return
        }
        #expect(info.likes == 160)
    }

    @Test("chat leaves the home once a beat whatever nodes report, and hidden chat is echoed")
    func batches() {
        let crowd = Crowd.large(hubs: 8)
        for turn in 0..<100 {
            crowd.send(Crowd.chat("m\(turn)"), from: 0)
            crowd.send(#""presence_stats":{"channel":"room:a"}"#, from: turn % 36)
            crowd.send(Crowd.rpc(.like), from: turn % 36)
            crowd.cluster.pass(ms: 30)
        }
        #expect(crowd.batches(to: 2).count <= 3)
        crowd.cluster.pass(ms: 1_500)
        let numbers = crowd.items(to: 1).compactMap {
            $0.firstMatch(of: /"m(\d+)"/).map { Int($0.1) }
        }
        #expect(numbers == (0..<100).map { Optional($0) })
        #expect((5...20).contains(crowd.items(to: 2).count { $0.contains(#""chat""#) }))
    }

    @Test("the host's chat and an event do not wait, and stay behind earlier chat")
    func urgent() {
        let crowd = Crowd.large()
        crowd.cluster.publish("{}")
        crowd.cluster.pass(ms: 200)
        crowd.cluster.crossings = []
        crowd.send(Crowd.chat("first"), from: 0)
        crowd.send(Crowd.chat("second"), from: 38)
        crowd.cluster.pass(ms: 15)
        #expect(crowd.items(to: 1).map { $0.contains("first") } == [true, false])
        crowd.cluster.publish("{}")
        crowd.cluster.pass(ms: 100)
        #expect(crowd.items(to: 1).last == "{}")
    }

    @Test("nodes shed the chat beyond their share, but not that of staff")
    func budget() {
        let crowd = Crowd.large(hubs: 2, hasRates: true)
        let replies = crowd.askAll(Crowd.chat("x"))
        #expect(
            replies.count(where: \.isResult) == 8 + 2 && replies[38...].allSatisfy { $0.isResult })
        #expect(replies[20].contains(#""code":111"#) && crowd.cluster.counters(1).shedCalls == 15)
        #expect(crowd.asked.count { if case .call = $0 { true } else { false } } == 10)
    }

    @Test("muted users do not use up a node's share")
    func mutedUsers() {
        let crowd = Crowd.large(hasRates: true)
        for viewer in 0..<30 { crowd.edit(.mute(Crowd.user(viewer), seconds: 60)) }
        #expect(crowd.askAll(Crowd.chat("x")).map(\.isResult) == (0..<40).map { $0 >= 30 })
    }

    @Test("a node's last viewer leaves neither chat nor likes behind")
    func lastViewer() {
        let crowd = Crowd.large(hubs: 40)
        for command in [
            Crowd.chat("bye"), Crowd.rpc(.like), #""unsubscribe":{"channel":"room:a"}"#,
        ] {
            crowd.send(command, from: 0)
        }
        crowd.cluster.pass(ms: 2_500)
        let items = crowd.items(to: 2)
        #expect(
            items.contains { $0.contains("bye") } && items.contains { $0.contains(#""likes":1"#) })
    }

    @Test("a beat ends with its traffic")
    func endOfBeat() {
        var settings = RoomSettings()
        (settings.crowdScale, settings.chatRate) = (25, .off)
        let crowd = Crowd(2, settings)
        func turns(inMs ms: Int64) -> Int {
            crowd.cluster.turns(inMs: ms) {
                if case .call = $0 { true } else { false }
            } each: { _ in
                crowd.send(Crowd.chat("x"), from: 0)
            }
        }
        _ = turns(inMs: 2_000)
        #expect(turns(inMs: 600) == 10)
        crowd.cluster.pass(ms: 6_000)
        #expect(turns(inMs: 25) == 5)
    }

    @Test("gifts share one read, which applies each giver's ban and tells of the crowd")
    func gifts() {
        let crowd = Crowd.large()
        crowd.edit(.ban(Crowd.user(1), seconds: 0))
        func give() -> [RoomResult] {
            for viewer in 0..<30 {
                crowd.cluster.submit(
                    .query(TestCluster.room, .host(viewer: Crowd.user(viewer))), on: 1)
            }
            crowd.cluster.pass(ms: 600)
            return crowd.cluster.results.suffix(30)
        }
        let (first, second) = (give(), give())
        #expect(crowd.asked.count { if case .call = $0 { true } else { false } } == 2)
        #expect(first[1] == .failure(.noPermission, "you are banned from room a"))
        let hosts = [first[0], second[0]].map { result -> GiftHost? in
            if case .host(let host) = result { host } else { nil }
        }
        #expect(hosts.map { $0?.isCrowded } == [false, true] && hosts[0]?.user == Crowd.user(38))
        crowd.edit(.close())
        #expect(give()[0] == .host(nil))
    }

    @Test("a back end's gifts share a read that its next command does not overtake")
    func pipeline() {
        let crowd = Crowd.large()
        for _ in 0..<5 { crowd.cluster.submit(.query(TestCluster.room, .host(viewer: nil)), on: 1) }
        crowd.cluster.submit(.edit(TestCluster.room, .close(), by: nil), on: 1)
        crowd.cluster.pass(ms: 20)
        #expect(crowd.asked.count { if case .call = $0 { true } else { false } } == 2)
        #expect(crowd.cluster.results.count { if case .host(_?) = $0 { true } else { false } } == 5)
    }

    @Test("a back end's gifts that come during a read share the next, which is no older than they")
    func giftsDuringRead() {
        let crowd = Crowd.large()
        crowd.giveDuringRead()
        crowd.cluster.submit(.edit(TestCluster.room, .close(), by: nil), on: 0)
        crowd.cluster.pass(ms: 5)
        #expect(crowd.hostReads == 1)
        for _ in 0..<3 { crowd.give() }
        crowd.cluster.holdsResults = false
        crowd.cluster.pass(ms: 20)
        #expect(crowd.hostReads == 2)
        #expect(crowd.foundHosts == [true, false, false, false, false])
    }

    @Test("a back end's next command does not overtake a gift that waits for a read")
    func commandDuringRead() {
        let crowd = Crowd.large()
        crowd.giveDuringRead()
        crowd.cluster.submit(.edit(TestCluster.room, .close(), by: nil), on: 1)
        crowd.cluster.pass(ms: 5)
        crowd.cluster.holdsResults = false
        crowd.cluster.pass(ms: 20)
        #expect(crowd.foundHosts == [true, true])
    }

    @Test("a lost read does not keep a back end's later gifts from theirs")
    func giftsBehindLostRead() {
        let crowd = Crowd.large()
        crowd.giveDuringRead()
        crowd.cluster.pass(ms: 2 * RoomTimes.giftRowMs)
        #expect(crowd.hostReads == 2)
    }

    @Test("a ban or a mute costs the same bytes after many others", arguments: [true, false])
    func changes(isBan: Bool) {
        let crowd = Crowd(10, subscribes: false)
        func sanction(_ viewer: Int) -> RoomEdit {
            isBan ? .ban(Crowd.user(viewer), seconds: 0) : .mute(Crowd.user(viewer), seconds: 600)
        }
        func join(_ viewer: Int) -> String {
            crowd.send(Crowd.subscribe, from: viewer)
            return crowd.replies()[viewer]
        }
        func bytes(for viewer: Int) -> Int {
            #expect(join(viewer + 1).isResult)
            crowd.cluster.crossings = []
            crowd.edit(sanction(viewer))
            #expect(join(viewer).contains(isBan ? "banned" : "mutedUntil"))
            return crowd.sanctionBytes
        }
        let first = bytes(for: 0)
        _ = crowd.cluster.call((100..<300).map { .edit(TestCluster.room, sanction($0), by: nil) })
        #expect(bytes(for: 2) == first && first < 64)
    }

    @Test("a node that has missed bans catches up", arguments: [1, SanctionChanges.limit + 1])
    func lostBans(count: Int) {
        let crowd = Crowd(2)
        crowd.cluster.cutOff = 1
        let users = [0] + (1..<count).map { 100 + $0 }
        _ = crowd.cluster.call(
            users.map { .edit(TestCluster.room, .ban(Crowd.user($0), seconds: 0), by: nil) })
        crowd.cluster.cutOff = nil
        #expect(crowd.cluster.counters(1).subscriptions == 2)
        crowd.cluster.pass(ms: 1_500)
        #expect(crowd.cluster.counters(1).subscriptions == 1)
    }

    @Test("a crowd's profiles are kept while their gifts are in transit, and no longer")
    func profiles() {
        var profiles = GiverProfiles()
        let info = [UInt8](repeating: 0x31, count: 500)
        for viewer in 0..<5_000 {
            profiles.put(
                Profile(user: Crowd.user(viewer), info: info), nowMs: 60_000 + Int64(viewer))
        }
        #expect(profiles[Crowd.user(0)] == info)
        while profiles.shrinkMs < .max { profiles.shrinkIfDue(nowMs: profiles.shrinkMs) }
        #expect(profiles[Crowd.user(4_999)] == nil)
    }
}
