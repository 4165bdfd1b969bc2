import EdgeTypes
import RoomTypes
import Rooms
import Testing

private func event(_ json: String, _ offset: Int) -> String {
    #"{"push":{"channel":"room:a","pub":{"data":\#(json),"offset":\#(offset)}}}"#
}

private let positionLost =
    #"{"push":{"channel":"room:a","unsubscribe":{"code":2500,"reason":"position lost"}}}"#

@Suite("Rooms")
struct RoomCoreTests {
    @Test("events that a link has lost are repaired in order, also the last ones")
    func repair() {
        let cluster = TestCluster(nodes: 2)
        cluster.join(1)
        cluster.cutOff = 1
        cluster.publish("1")
        cluster.publish("2")
        cluster.cutOff = nil
        cluster.pass(ms: 1_500)
        #expect(cluster.take(1) == [event("1", 1), event("2", 2)])
    }

    @Test("a subscriber keeps its place when its room gets another home")
    func epochs() {
        let cluster = TestCluster(nodes: 3)
        cluster.join(1)
        cluster.publish("1")
        cluster.move(to: 2)
        cluster.publish("2")
        cluster.pass(ms: 1_500)
        #expect(cluster.take(1) == [event("1", 1), event("2", 2)])
    }

    @Test("a ban that a link has lost still removes the viewer")
    func lostBan() {
        let cluster = TestCluster(nodes: 2)
        cluster.join(1)
        cluster.cutOff = 1
        cluster.call(
            .edit(TestCluster.room, .ban(RoomUser(Array("u1".utf8))!, seconds: 0), by: nil))
        cluster.cutOff = nil
        cluster.pass(ms: 1_100)
        #expect(cluster.take(1).contains { $0.contains(#""code":2000"#) })
    }

    @Test("a message never overtakes one that a link has lost, so no acknowledgement covers that")
    func lostMessage() {
        let cluster = TestCluster(nodes: 2)
        cluster.join(1)
        for (body, cutOff) in [("1", UInt16?.some(1)), ("2", nil)] {
            cluster.cutOff = cutOff
            let user = RoomUser(Array("u1".utf8))!
            cluster.call(.deliver(from: nil, to: user, request: 0, body: Array(body.utf8)))
        }
        cluster.pass(ms: 100)
        #expect(cluster.take(1).map { $0.contains(#""data":1,"#) } == [true, false])
    }

    @Test("a silent node leaves the counts within 5 s, and comes back with its viewers")
    func counts() {
        let cluster = TestCluster(nodes: 2)
        func counted() -> [UInt64] {
            guard case .info(let info)? = cluster.call(.info(TestCluster.room)),
                case .userInfo(let connections, _, _)? =
                    cluster.call(.userInfo(RoomUser(Array("u1".utf8))!))
            else { return [] }
            return [info.members, UInt64(connections)]
        }
        cluster.join(0)
        cluster.join(1)
        #expect(counted() == [2, 1])
        cluster.cutOff = 1
        cluster.pass(ms: 4_000)
        #expect(counted() == [1, 0])
        cluster.cutOff = nil
        cluster.pass(ms: 1_500)
        #expect(counted() == [2, 1])
    }

    @Test("a disconnect right after a shard has moved still reaches the user")
    func afterMove() {
        let cluster = TestCluster(nodes: 3)
        cluster.join(1)
        cluster.move(to: 2)
        cluster.call(.disconnect(RoomUser(Array("u1".utf8))!))
        cluster.pass(ms: 2_500)
        #expect(cluster.take(1).last == "close 3503")
    }

    @Test("claims: escapes count as the characters they stand for, and null allows no room")
    func claims() {
        func read(_ json: String) -> ViewerIdentity? {
            var identity = ViewerIdentity(user: RoomUser([0x61])!)
            return Array(json.utf8).withUnsafeBytes { identity.readClaims($0) } ? identity : nil
        }
        #expect(read(#"{"info":"\#(String(repeating: #"\u7ea2"#, count: 170))"}"#) != nil)
        #expect(read(#"{"info":"\#(String(repeating: "a", count: 511))"}"#) == nil)
        #expect(read(#"{"rooms":null}"#)?.rooms == [])
        #expect(read(#"{"mod":"*"}"#).map { $0.moderated == nil } == true)
        #expect(read(#"{"mod":["a"]}"#)?.moderated == [TestCluster.room])
        for other in ["true", "null", "1", #""a""#] {
            #expect(read(#"{"mod":\#(other)}"#)?.moderated == [])
        }
    }

    @Test("a slow reader loses chat first, then its subscription")
    func slowReader() {
        var settings = RoomSettings()
        settings.queueBytes = 10
        let cluster = TestCluster(nodes: 2, settings)
        cluster.join(0)
        cluster.join(1)
        cluster.block(1)
        cluster.send(#"{"id":3,"publish":{"channel":"room:a","data":{"text":"hi"}}}"#, 0)
        for json in ["1", "2"] {
            cluster.publish(json)
            cluster.pass(ms: 200)
        }
        #expect(cluster.take(1) == [event("1", 1), positionLost])
        #expect(cluster.take(0).count { $0.contains(#""pub":"#) } == 3)
    }

    @Test("a viewer that never answers a ping is closed within 35 s")
    func heartbeat() {
        let cluster = TestCluster(nodes: 1)
        cluster.join(0)
        cluster.pass(ms: 33_000)
        #expect(cluster.take(0) == ["{}", "close 3012"])
    }
}
