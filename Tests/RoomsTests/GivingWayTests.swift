import EdgeMachine
import EdgeTypes
import RoomTypes
import Testing

@testable import Rooms

@Suite("What gives way in a room")
struct GivingWayTests {
    private static let chat = #"{"id":3,"publish":{"channel":"room:a","data":{"text":"hi"}}}"#

    /// Two nodes, each with a viewer whose token hosts the room.
    private func room(bytes: Int? = nil) -> TestCluster {
        var settings = RoomSettings()
        (settings.chatRate, settings.viewerBytesPerSecond) = (.off, bytes)
        let cluster = TestCluster(nodes: 2, settings)
        for node in 0..<2 { cluster.join(node) }
        return cluster
    }

    private func chatCount(_ lines: [String]) -> Int {
        lines.count { $0.contains(#""type":"chat""#) }
    }

    @Test(
        "every method has the class of its kind, and is shed by it",
        arguments: ViewerMethod.allCases)
    func methods(method: ViewerMethod) {
        switch method.spec.access {
        case .moderator, .host:
            #expect(method.importance == (method.spec.isReadOnly ? .low : .critical))
        case .user, .subscriber:
            #expect((method.importance == .low) == (method.spec.isReadOnly || method == .like))
        }
        let cluster = room()
        cluster.send(#"{"id":3,"rpc":{"method":"\#(method.spec.name)"}}"#, 0) { "shed " + $0.name }
        cluster.pass(ms: 20)
        let code = method.importance == .low ? 429 : 503
        let error = #""code":\#(code),"message":"shed \#(method.importance.name)","temporary":true"#
        #expect(cluster.take(0).joined().contains(error) == (method.importance != .critical))
    }

    @Test("a grab takes a like into the lane of grabs, but a ping or a pong does not")
    func messages() {
        let (cluster, like) = (room(), #"{"id":3,"rpc":{"method":"room.like"}}"#)
        let others = ["", "{}", #"{"id":4,"ping":{}}"#, #"{"id":4,"rpc":{"method":"rain.grab"}}"#]
        let classes = others.map { cluster.importance(of: like + "\n" + $0) }
        #expect(classes == [.low, .low, .normal, .critical])
    }

    @Test("a host's chat is not shed in the host's own room, and a ping never")
    func staff() {
        let cluster = room()
        for message in [
            Self.chat, #"{"id":4,"ping":{}}"#, Self.chat.replacing("room:a", with: "room:b"),
        ] {
            cluster.send(message, 0) { _ in "shed" }
        }
        cluster.pass(ms: 200)
        #expect(cluster.take(0).count { $0.contains(#""code":111"#) } == 1)
        #expect(chatCount(cluster.take(1)) == 1)
    }

    @Test(
        "chat is sampled to the budget, goes on beside large events, and its sender sees all",
        arguments: [0, 900])
    func budget(eventBytes: Int) {
        let cluster = room(bytes: 1_000)
        for _ in 0..<200 {
            cluster.send(Self.chat, 0)
            if eventBytes > 0 {
                cluster.publish(String(repeating: "1", count: eventBytes))
            } else {
                cluster.pass(ms: 20)
            }
            cluster.pass(ms: 30)
        }
        cluster.pass(ms: 200)
        let seen = cluster.take(1)
        #expect(chatCount(cluster.take(0)) == 200)
        // Ten seconds and the burst allow 12,000 bytes, and a message counts about 135.
        #expect((eventBytes == 0 ? 80...92 : 9...14).contains(chatCount(seen)))
        #expect(seen.count - chatCount(seen) == (eventBytes == 0 ? 0 : 200))
    }

    @Test("a viewer who is behind gets events and its own chat, and all chat again after its pong")
    func behind() {
        let cluster = room()
        cluster.didSend(bytes: 7_000, 1)
        cluster.pass(ms: 500)
        cluster.send("{}", 1)
        cluster.didSend(bytes: 13_000, 1)
        cluster.pass(ms: 20)
        #expect(cluster.take(1) == ["{}", "{}"])
        cluster.send(Self.chat, 0)
        cluster.publish(#"{"rain":1}"#)
        cluster.pass(ms: 300)
        #expect(cluster.take(1).map { $0.contains("rain") } == [true])
        for node in 0..<2 { cluster.send(Self.chat, node) }
        cluster.pass(ms: 300)
        #expect(chatCount(cluster.take(1)) == 1)
        cluster.send("{}", 1)
        cluster.send(Self.chat, 0)
        cluster.pass(ms: 300)
        #expect(chatCount(cluster.take(1)) == 1)
    }

    @Test("two senders of the longest messages do not silence a calm room")
    func longMessages() {
        var budget = ByteBudget(bytesPerSecond: 2_800, nowMs: 0)
        var shown = 0
        for step in Int64(0)..<500 {
            let (bytes, nowMs) = (step % 5 < 2 ? 2_400 : 150, 200 * step)
            guard budget.admitsChat(jsonBytes: bytes, nowMs: nowMs) else { continue }
            budget.charge(jsonBytes: bytes, nowMs: nowMs)
            if bytes == 150 { shown += 1 }
        }
        #expect(shown > 280)
    }

    /// A minute of rounds over a link with a round trip of 80 ms and an endless buffer.
    private func play(offered: Int, carried: Int) -> (sent: Int, pings: Int, delayMs: Int64) {
        var link = PhoneLink()
        var (freeMs, pongMs, delayMs): (Int64, Int64, Int64) = (0, -1, 0)
        var (sent, pings, isBehind) = (0, 0, false)
        for nowMs in Int64(0)..<60_000 where nowMs == pongMs || nowMs % 100 == 0 {
            if nowMs == pongMs { link.didReceivePong(nowMs: nowMs) }
            if nowMs % 100 == 0, !isBehind {
                link.didWrite(offered / 10, nowMs: nowMs)
                sent += offered / 10
                freeMs = max(freeMs, nowMs) + Int64(100 * offered / carried)
                if nowMs > 5_000 { delayMs = max(delayMs, freeMs - nowMs) }
            }
            if link.takePing(nowMs: nowMs) {
                (pongMs, pings) = (max(freeMs, nowMs) + 80, pings + 1)
            }
            isBehind = link.isBehind(nowMs: nowMs)
        }
        return (sent / 60, pings, delayMs)
    }

    @Test(
        "a slow link stays busy with a short queue, and a fast one loses nothing",
        arguments: [24_000, 60_000])
    func links(offered: Int) {
        let slow = play(offered: offered, carried: 16_000)
        #expect(slow.delayMs < 1_500 && slow.sent > 11_000)
        let fast = play(offered: offered, carried: 1_000_000)
        #expect(fast.sent == offered && fast.pings <= 65)
        #expect(play(offered: 3_000, carried: 16_000).pings == 0)
    }
}
