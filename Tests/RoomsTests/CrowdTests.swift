import EdgeMachine
import EdgeMemory
import EdgeTypes
import RoomTypes
import Testing
import ViewerProtocol

@testable import Rooms

@Suite("What a crowd costs")
struct CrowdTests {
    /// The shell runs these, so tests of the server count their work.
    private static let inShell: [ViewerMethod] = [
        .rainGrab, .stockReserve, .orderCancel, .walletInfo, .giftList, .rainTop,
    ]

    private func check(_ cost: CrowdCost, of command: String) {
        if case .limited(let perSecond) = cost { return checkLimit(perSecond, of: command) }
        let isJoin = command == Crowd.subscribe
        let isListing = command.contains("room.members") || command.contains(#""presence":"#)
        let crowd = Crowd(200, subscribes: !isJoin, moderates: isListing)
        crowd.sendWithinASecond(command)
        #expect(crowd.replies().count(where: \.isResult) == crowd.size)
        var byShard: [ShardID: Int] = [:]
        for case .call(_, let call) in crowd.asked { byShard[call.shard(of: 4), default: 0] += 1 }
        switch cost {
        case .local: #expect(crowd.asked.count <= 2)
        case .shared: #expect(crowd.asked.count <= (isJoin ? 75 : 20))
        case .usersShard:
            let users = Dictionary(grouping: 0..<crowd.size) { Crowd.user($0).shard(of: 4) }
            #expect(byShard == users.mapValues(\.count))
        case .limited: break
        }
    }

    private func checkLimit(_ perSecond: Int, of command: String) {
        var settings = RoomSettings()
        settings.callRate = RateLimit(perSecond: 100_000, burst: 100_000)
        settings.chatRate = settings.callRate
        let crowd = Crowd(1, settings)
        crowd.cluster.cutOff = 0
        for _ in 0..<(perSecond + 7) { crowd.send(command, from: 0) }
        let reply = crowd.replies(afterMs: 1_000)[0]
        #expect(crowd.cluster.counters(1).shedCalls == 7)
        #expect(reply.contains(/; wait 1\d{3} ms"/) && reply.contains(#""temporary":true"#))
        crowd.send(command, from: 0)
        #expect(crowd.cluster.counters(1).shedCalls == 7)
    }

    @Test("each method costs what it declares", arguments: ViewerMethod.allCases)
    func methods(method: ViewerMethod) {
        guard Self.inShell.contains(method) else {
            return check(method.spec.cost, of: Crowd.rpc(method))
        }
        let crowd = Crowd(3)
        _ = crowd.askAll(Crowd.rpc(method))
        #expect(crowd.cluster.poolCalls.count == 3 && crowd.asked.isEmpty)
    }

    @Test("each command costs what it declares", arguments: ClientCommand.Kind.allCases)
    func commands(kind: ClientCommand.Kind) throws {
        let channel = #"{"channel":"room:a"}"#
        switch kind {
        case .rpc: #expect(kind.cost == nil)
        case .subscribe, .unsubscribe, .presence, .history, .ping:
            check(try #require(kind.cost), of: "\"\(kind)\":\(channel)")
        case .presenceStats: check(try #require(kind.cost), of: #""presence_stats":\#(channel)"#)
        case .publish:
            check(
                try #require(kind.cost), of: #""publish":{"channel":"room:a","data":{"text":"x"}}"#)
        case .none, .send, .refresh:
            let crowd = Crowd(3)
            _ = crowd.askAll("\"\(kind)\":{}")
            #expect(kind.cost == .local && crowd.asked.isEmpty)
        case .connect:
            let crowd = Crowd(1, subscribes: false)
            crowd.cluster.connect(ViewerIdentity(user: Crowd.user(0)), 1, slot: 1)
            crowd.cluster.pass(ms: 20)
            #expect(kind.cost == .usersShard && crowd.asked.count == 1)
        }
    }

    @Test("5,000 viewers who arrive within a second all get the chat, for a few queries")
    func arrival() {
        let crowd = Crowd(5_000, hubs: 24, subscribes: false)
        crowd.sendWithinASecond(Crowd.rpc(.messages))
        #expect(crowd.replies(afterMs: 500).count(where: \.isResult) == 5_000)
        #expect((1...20).contains(crowd.cluster.counters(0).storeQueries))
        #expect((0...24).allSatisfy { crowd.cluster.waitingReaders($0) == 0 })
    }

    @Test("a caller who comes during a read gets the next one")
    func freshness() {
        let crowd = Crowd(2)
        crowd.send(Crowd.rpc(.info), from: 0)
        crowd.cluster.holdsResults = true
        crowd.cluster.pass(ms: 20)
        crowd.edit(.set(slowMs: 700, rate: nil))
        crowd.send(Crowd.rpc(.info), from: 1)
        crowd.cluster.holdsResults = false
        let replies = crowd.replies(afterMs: 30)
        #expect(replies[0].contains(#""slow":0"#) && replies[1].contains(#""slow":700"#))
    }

    @Test("bans, mutes and roles apply for each caller")
    func eachCaller() {
        let crowd = Crowd(4, RoomSettings())
        crowd.edit(.ban(Crowd.user(1), seconds: 5))
        crowd.edit(.mute(Crowd.user(2), seconds: 60))
        crowd.edit(.open(host: Crowd.user(3), title: "", cover: ""))
        for read in [Crowd.rpc(.messages), Crowd.rpc(.info), #""history":{"channel":"room:a"}"#] {
            #expect(crowd.askAll(read).map(\.isResult) == [true, false, true, true])
        }
        let infos = crowd.askAll(Crowd.rpc(.info))
        #expect(infos.map { $0.contains("mutedUntil") } == [false, false, true, false])
        #expect(infos.map { $0.contains(#""role":"host""#) } == [false, false, false, true])
        #expect(crowd.askAll(Crowd.rpc(.members)).map(\.isResult) == [false, false, false, true])
        crowd.cluster.pass(ms: 5_000)
        #expect(crowd.askAll(Crowd.rpc(.messages))[1].isResult)
        let isShared = crowd.asked.contains {
            if case .call(_, .query(_, .shared)) = $0 { true } else { false }
        }
        #expect(isShared)
    }

    @Test("callers behind a lost read time out by their own age, and later ones are served")
    func lostRead() {
        let crowd = Crowd(3)
        crowd.cluster.cutOff = 0
        _ = crowd.askAll(Crowd.rpc(.messages))
        #expect(crowd.cluster.waitingReaders(1) == 3)
        #expect(crowd.replies(afterMs: 4_000).allSatisfy { $0.contains(#""code":504"#) })
        crowd.cluster.cutOff = nil
        crowd.cluster.pass(ms: 4_500)
        #expect(crowd.askAll(Crowd.rpc(.messages)).count(where: \.isResult) == 3)
        #expect(crowd.cluster.waitingReaders(1) == 0)
    }

    @Test("all bans of a room fit into one message beside its longest history")
    func largestResult() {
        let users = (0..<RoomLimits.sanctionsPerRoom).map(Crowd.user)
        let all = Sanctions(users.map { .init(user: $0, untilMs: .max) })
        let sanctions = ReaderSanctions(
            of: users.map(\.key), for: .history(since: nil, limit: -1, isReversed: false),
            bans: all, mutes: all, nowMs: 0)
        var sink = ByteSink()
        RoomMessage.result(callID: 1, .shared(sanctions, .ok)).encode(into: &sink)
        let bytes = sink.count
        #expect(users.allSatisfy { sanctions.isBanned($0) })
        #expect(bytes + RoomLimits.historyBytes + 1_024 < BusLimits.messageBytes)
        #expect(8 * RoomLimits.readersPerCore + 1_024 < BusLimits.messageBytes)
    }

    @Test("a crowd beyond a limit hinders neither the host nor another room")
    func limitsApart() {
        let crowd = Crowd(61)
        for call in 0..<1_100 { crowd.send(Crowd.rpc(.unpin), from: call % 60) }
        #expect(crowd.cluster.counters(1).shedCalls == 100)
        crowd.send(Crowd.rpc(.unpin), from: 60)
        crowd.send(#""rpc":{"method":"room.unpin","data":{"room":"b"}}"#, from: 59)
        #expect(crowd.cluster.counters(1).shedCalls == 100)
    }

    @Test("400 likes in a second cost a few reports, and all are counted")
    func likes() {
        let crowd = Crowd(400)
        crowd.sendWithinASecond(Crowd.rpc(.like))
        crowd.cluster.pass(ms: 260)
        #expect(crowd.asked.count <= 7)
        guard case .info(let info)? = crowd.cluster.call(.info(TestCluster.room)) else {
            Issue.record("the room has no info")
            return
        }
        #expect(info.likes == 400 && info.members == 400)
    }

    @Test("a node renews only the shards on which it has users")
    func renewals() {
        let cluster = Crowd(1, subscribes: false).cluster
        cluster.pass(ms: 3_000)
        #expect(
            cluster.crossings.map(\.key) == Array(repeating: Crowd.user(0).shard(of: 4), count: 3))
        cluster.call(.disconnect(Crowd.user(0)))
        cluster.pass(ms: 1_500)
        cluster.crossings = []
        cluster.pass(ms: 3_000)
        #expect(cluster.crossings.isEmpty)
    }
}
