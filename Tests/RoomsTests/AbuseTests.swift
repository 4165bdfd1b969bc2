import EdgeTypes
import RoomTypes
import Testing

@testable import Rooms

@Suite("Spam, strangers and banned users in a room")
struct AbuseTests {
    private let room = TestCluster.room

    /// The host `u0` and the viewers `u1` and `u2`, each on a node of its own.
    private func show(_ change: (inout RoomSettings) -> Void = { _ in }) -> TestCluster {
        var settings = RoomSettings()
        (settings.chatRate, settings.callRate, settings.directRate) = (.off, .off, .off)
        settings.pingIntervalMs = 3_600_000
        change(&settings)
        let cluster = TestCluster(nodes: 3, settings)
        cluster.call(opening(by: "u0"))
        for node in 0..<3 { cluster.join(node) }
        return cluster
    }

    private func user(_ name: String) -> RoomUser { RoomUser(Array(name.utf8))! }

    private func opening(by host: String) -> RoomCall {
        .edit(room, .open(host: user(host), title: "", cover: ""), by: nil)
    }

    private let spam = #"{"id":3,"publish":{"channel":"room:a","data":{"text":"spam"}}}"#

    private func reply(to command: String, _ node: Int, _ cluster: TestCluster) -> String {
        cluster.send(#"{"id":9,\#(command)}"#, node)
        cluster.pass(ms: 100)
        return cluster.take(node).filter { $0.hasPrefix(#"{"id":9,"#) }.joined()
    }

    private func rpc(_ method: String, _ data: String) -> String {
        #""rpc":{"method":"\#(method)","data":{\#(data)}}"#
    }

    /// The ids of chat messages in the lines of one type.
    private func ids(_ type: String, in lines: [String]) -> Set<Substring> {
        let words = lines.filter { $0.contains(#""type":"\#(type)""#) }.flatMap {
            $0.split(separator: "\"")
        }
        return Set(words.filter { $0.count == ChatRecord.idDigits })
    }

    @Test("viewers are told of the deletion of exactly what they got")
    func deletions() {
        let cluster = show {
            $0.review = ReviewPolicy()
            $0.sampleRate = RateLimit(perSecond: 20, burst: 20)
        }
        cluster.refuses = { _ in true }
        for _ in 0..<200 {
            cluster.send(spam, 1)
            cluster.pass(ms: 5)
        }
        cluster.pass(ms: 600)
        let (sender, viewer) = (cluster.take(1), cluster.take(2))
        let seen = ids("chat", in: viewer)
        #expect((30...45).contains(seen.count) && ids("delete", in: viewer) == seen)
        #expect(ids("chat", in: sender).count == 200)
        #expect(ids("delete", in: sender) == ids("chat", in: sender))
        let events = viewer.count { $0.contains(#""type":"delete""#) }
        #expect(events <= 6)
    }

    @Test("what was delivered without a verdict is reviewed when the service is back")
    func lateReview() {
        var policy = ReviewPolicy()
        policy.mode = .before
        let cluster = show { $0.review = policy }
        for _ in 0..<40 { cluster.send(spam, 1) }
        cluster.send(#"{"id":4,\#(rpc("dm.send", #""to":"u0","text":"psst""#))}"#, 1)
        cluster.pass(ms: 70_000)
        let seen = ids("chat", in: cluster.take(2))
        cluster.refuses = { _ in true }
        cluster.pass(ms: 600)
        #expect(seen.count == 40 && ids("delete", in: cluster.take(2)) == seen)
        #expect(cluster.reviewed.contains { $0.contains(#""after""#) && $0.contains("psst") })
    }

    @Test("a batch that the service always rejects holds up no later message")
    func poisonedBatch() throws {
        var review = ChatReview<HeldChat>(ReviewPolicy())
        var context = RoomContext(
            place: RoomPlace(node: 0, core: 0, cores: 1, shards: 1, boot: 1),
            settings: RoomSettings())
        var passed: [String] = []
        for id in ["poison", "1", "2"] {
            let chat = ChatRecord(room: room, id: id, user: user("u"), text: [0x61], atMs: 0)
            let viewer = ViewerRef(node: 0, core: 0, slot: 0, serial: 1)
            _ = review.add(HeldChat(chat: chat, viewer: viewer), nil, nowMs: context.nowMs)
            _ = review.runDue(&context)
            while let (request, body, _) = context.effects.reviews.popLast() {
                let fails = String(decoding: body, as: UTF8.self).contains("poison")
                let verdicts = review.finish(
                    request, refused: fails ? nil : [], nowMs: context.nowMs)
                passed += verdicts.map(\.item.message.chat.id)
            }
            context.nowMs += 1_000
        }
        #expect(passed == ["1", "2"] && review.count == 1)
    }

    @Test("a banned host's show ends, and the host gets no other")
    func bannedHost() {
        let cluster = show()
        cluster.ban("u0")
        cluster.pass(ms: 1_400)
        #expect(cluster.take(1).joined().contains(#""state":"closed""#))
        #expect(reply(to: rpc("room.open", #""room":"a""#), 0, cluster).contains("403"))
        #expect(cluster.call(opening(by: "u0")) != .ok)
        #expect(cluster.call(opening(by: "u1")) == .ok)
    }

    @Test("a banned host's unused room is not listed, and then closes")
    func bannedHostOfUnusedRoom() {
        let cluster = TestCluster(nodes: 1)
        func listed() -> Int? {
            guard case .list(let page)? = cluster.call(.list(cursor: 0, count: 9, knownVersion: 0))
            else { return nil }
            return page.rooms?.count
        }
        cluster.call(opening(by: "u0"))
        #expect(listed() == 1)
        cluster.ban("u0")
        #expect(listed() == 0)
        cluster.pass(ms: 1_400)
        cluster.ban("")
        #expect(listed() == 0)
    }

    @Test("a viewer cannot list a room's members, but its host can")
    func rosters() {
        let cluster = show()
        for command in [#""presence":{"channel":"room:a"}"#, rpc("room.members", #""room":"a""#)] {
            #expect(reply(to: command, 0, cluster).contains("u2"))
            #expect(reply(to: command, 1, cluster).contains("only moderators"))
        }
    }

    @Test(
        "the shield keeps a muted or banned user from writing to the room's viewers",
        arguments: ["room.ban", "room.mute"])
    func shield(sanction: String) {
        let cluster = show()
        func reaches(_ recipient: String) -> Bool {
            let text = reply(to: rpc("dm.send", #""to":"\#(recipient)","text":"hi""#), 1, cluster)
            #expect(text.contains(#""sent""#) || text.contains("403"))
            return text.contains(#""sent""#)
        }
        func shield(_ isOn: Bool, by node: Int = 0) -> String {
            reply(to: rpc("room.shield", #""room":"a","on":\#(isOn)"#), node, cluster)
        }
        _ = reply(to: rpc(sanction, #""room":"a","user":"u1","seconds":30"#), 0, cluster)
        #expect(reaches("u2"))
        #expect(shield(true, by: 2).contains("403"))
        #expect(!shield(true).contains("error"))
        #expect([reaches("u2"), reaches("u0"), reaches("friend")] == [false, false, true])
        _ = shield(false)
        #expect(reaches("u2"))
        _ = shield(true)
        cluster.move(to: 2)
        cluster.pass(ms: 10_000)
        #expect(!reaches("u2"))
        cluster.pass(ms: 20_000)
        #expect(reaches("u2"))
    }

    @Test("a winner who repeats a win keeps no smaller win from being named")
    func repeatedWins() {
        var wins = LargestWins()
        let rain = PoolKey(rawValue: 1)
        let repeats = (0..<200).count { _ in wins.admit(500, id: 1, of: rain) }
        let others = (2...200).count { wins.admit(100, id: UInt64($0), of: rain) }
        #expect([repeats, others] == [1, WinnerCommand.topLimit - 1])
    }

    @Test("small red packets displace each other, and never a larger one")
    func redPackets() {
        let cluster = show()
        func send(_ id: String, fen: Fen) {
            cluster.amounts[id] = fen
            #expect(cluster.call(.attach(room, PoolName(.rain, id))) == .ok)
        }
        func listed(_ prefix: String) -> Int {
            reply(to: rpc("room.info", #""room":"a""#), 1, cluster).split(separator: "\"")
                .count { $0.hasPrefix(prefix) }
        }
        send("rp-large", fen: 20_000)
        for number in 0..<40 { send("rp-small-\(number)", fen: 1) }
        #expect([listed("rp-large"), listed("rp-small")] == [1, 15])
        for number in 0..<15 { send("rp-large-\(number)", fen: 20_000) }
        for number in 40..<50 { send("rp-small-\(number)", fen: 1) }
        #expect([listed("rp-large"), listed("rp-small")] == [16, 1])
    }
}
