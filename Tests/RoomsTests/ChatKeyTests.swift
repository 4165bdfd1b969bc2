import EdgeTypes
import RoomTypes
import Testing

@testable import Rooms

extension TestCluster {
    fileprivate func say(_ text: String, key: String? = nil, on node: Int) {
        let field = key.map { #","key":"\#($0)""# } ?? ""
        send(#"{"id":7,"publish":{"channel":"room:a","data":{"text":"\#(text)"\#(field)}}}"#, node)
    }

    /// Sends a message, and returns the reply.
    fileprivate func reply(to text: String, key: String?, on node: Int, afterMs: Int64 = 150)
        -> String
    {
        say(text, key: key, on: node)
        pass(ms: afterMs)
        return take(node).last { $0.hasPrefix(#"{"id":7"#) } ?? ""
    }

    /// A field of each chat message that the node's viewer has received.
    fileprivate func chat(_ node: Int, _ field: String = "text") -> [String] {
        take(node).filter { $0.contains(#""type":"chat""#) }.map { line in
            let words = line.split(separator: "\"")
            return words.firstIndex { $0 == field }.map { String(words[$0 + 2]) } ?? ""
        }
    }

    fileprivate static func joined(_ settings: RoomSettings = .init()) -> TestCluster {
        let cluster = TestCluster(nodes: 4, settings)
        for node in 1...3 { cluster.join(node) }
        return cluster
    }
}

@Suite("Chat that is sent again, and chat while its room moves")
struct ChatKeyTests {
    @Test("a repeat is not shown, passes slow mode, and counts only for its sender")
    func repeats() {
        let cluster = TestCluster.joined()
        cluster.call(.edit(TestCluster.room, .set(slowMs: 60_000, rate: nil), by: nil))
        #expect(cluster.reply(to: "hi", key: "k", on: 1).isResult)
        #expect(cluster.reply(to: "hi", key: "k", on: 1).isResult)
        #expect(cluster.reply(to: "more", key: "l", on: 1).contains("slow mode"))
        #expect(cluster.reply(to: "mine", key: "k", on: 2).isResult)
        #expect(cluster.chat(3) == ["hi", "mine"])
        #expect((0..<4).reduce(0) { $0 + cluster.counters($1).chatKeys } == 2)
    }

    @Test("a key is remembered for 15 s, and forgotten after twice that")
    func forgetting() {
        var settings = RoomSettings()
        settings.pingIntervalMs = 3_600_000
        let cluster = TestCluster.joined(settings)
        for pauseMs: Int64 in [14_500, 16_500, 0] {
            #expect(cluster.reply(to: "after \(pauseMs)", key: "k", on: 1).isResult)
            cluster.pass(ms: pauseMs)
        }
        #expect(cluster.chat(3) == ["after 14500", "after 0"])
    }

    @Test("a new home shows a repeat again, with the same hash of its key")
    func afterFailover() {
        let cluster = TestCluster.joined()
        #expect(cluster.reply(to: "hi", key: "rude word", on: 1).isResult)
        cluster.move(to: 2)
        #expect(cluster.reply(to: "hi", key: "rude word", on: 1, afterMs: 1_500).isResult)
        let hashes = cluster.chat(3, "keyHash")
        #expect(hashes.count == 2 && Set(hashes).count == 1 && hashes[0].count == 16)
    }

    @Test("retries after error 100 do not use up the sender's rate", arguments: [true, false])
    func rate(hasKey: Bool) {
        let cluster = TestCluster.joined()
        cluster.leader.isLeased = false
        // A hub allows twice the burst of the home.
        let replies = (0..<9).map { _ in
            cluster.reply(to: "hi", key: hasKey ? "k" : nil, on: 1, afterMs: 20)
        }
        #expect(replies.count { $0.contains(#""code":100"#) } == (hasKey ? 9 : 6))
    }

    @Test("only chat with a key is told to retry after a silent home", arguments: [true, false])
    func advice(hasKey: Bool) {
        let cluster = TestCluster.joined()
        cluster.cutOff = 0
        let reply = cluster.reply(to: "hi", key: hasKey ? "k" : nil, on: 1, afterMs: 4_500)
        #expect(reply.contains(hasKey ? "retry with the same key" : "show the message twice"))
    }

    @Test("a repeat of a message in review waits for that verdict")
    func review() {
        var settings = RoomSettings()
        settings.review = ReviewPolicy()
        settings.review?.mode = .before
        let cluster = TestCluster.joined(settings)
        #expect(cluster.reply(to: "hi", key: "k", on: 1).isEmpty)
        #expect(cluster.reply(to: "hi", key: "k", on: 1).contains("in review"))
        cluster.refuses = { _ in false }
        cluster.pass(ms: 100)
        #expect(cluster.reply(to: "hi", key: "k", on: 1).isResult)
        #expect(cluster.chat(3) == ["hi"])
    }

    @Test(
        "every message is accepted, and reaches every viewer once and in order, through a move",
        arguments: [1, 5_000], 0..<4)
    func move(crowdScale: Int, phase: Int) {
        var settings = RoomSettings()
        (settings.chatRate, settings.crowdScale) = (.off, crowdScale)
        let cluster = TestCluster.joined(settings)
        cluster.pass(ms: 3_000 + 250 * Int64(phase))
        let texts = (0..<60).map { "m\($0)" }
        for (number, text) in texts.enumerated() {
            if number == 20 { cluster.handOver(to: 2) }
            cluster.say(text, on: 1)
            if number == 30 { cluster.publish("{}") }
            // A call that is on its way during the move fails, so none is.
            cluster.pass(ms: number == 19 ? 80 : 50)
        }
        cluster.pass(ms: 1_500)
        for node in 1...3 { #expect(cluster.chat(node) == texts) }
    }

    @Test("a viewer who joins a new home is not given its earlier chat")
    func newcomer() {
        let cluster = TestCluster.joined()
        cluster.handOver(to: 2)
        #expect(cluster.reply(to: "before", key: nil, on: 1).isResult)
        cluster.connect(ViewerIdentity(user: Crowd.user(9)), 0, slot: 0)
        cluster.send(#"{"id":2,\#(Crowd.subscribe)}"#, 0)
        cluster.pass(ms: 300)
        #expect(cluster.reply(to: "after", key: nil, on: 1).isResult)
        #expect(cluster.chat(0) == ["after"])
    }
}
