import EdgeMachine
import EdgeTypes
import Rooms
import Testing

@testable import CoreTestSupport

private let subscribe = #"{"id":2,"subscribe":{"channel":"room:a"}}"#
private let chat = #"{"id":3,"publish":{"channel":"room:a","data":{"text":"hello"}}}"#

@Suite("Rooms and inboxes on the log")
struct DurableRoomTests {
    private let node = RoomNode()

    @Test("everything durable survives a restart", arguments: [true, false])
    func restart(fromSnapshots: Bool) throws {
        for line in [
            "room.publish a r1 1", "user.follow fan host", "room.open a host host title t cover c",
            "room.open b host other", "room.set a slow 700", "room.mute a loud 600",
            "room.ban a rude", "user.send fan r1 2",
        ] { try node.ask(line) }
        let sent = try node.ask("user.send fan r2 3")
        let info = try node.ask("room.info a")
        #expect(info[3] == .integer(4) && info.last == .integer(700))
        try node.restart(fromSnapshots: fromSnapshots)

        #expect(try node.ask("room.info a") == info)
        #expect(try node.ask("room.publish a r1 1") == [.text("repeat"), .integer(1)])
        #expect(try node.ask("room.publish a r1 9") == [.text("mismatch")])
        #expect(try node.ask("user.send fan r2 3") == [.text("repeat"), sent[1]])
        #expect(try node.ask("room.list") == [.text("0"), .array([.text("b"), .text("a")])])
        #expect(node.visit(as: "rude", subscribe).last?.contains(#""code":103"#) == true)
        #expect(node.visit(as: "loud", subscribe + chat).contains { $0.contains(#""code":1002"#) })
        let inbox = node.visit(as: "fan").filter { $0.contains(#""seq":"#) }
        try #require(inbox.count == 3)
        #expect(inbox[0].contains(#""type":"live""#) && inbox[2].contains(#""data":3"#))
        try node.ask("room.close a")
        #expect(try node.unacknowledged("fan") == .integer(2))
    }

    @Test("an idle room leaves memory, unless it has something to keep")
    func idleRooms() throws {
        for line in ["room.publish a - 1", "room.ban b rude", "room.info c"] { try node.ask(line) }
        let epoch = try node.ask("room.info b")[4]
        #expect(node.items(of: "rooms") == 3)
        node.pass(ms: 720_000, strideMs: 5_000)
        #expect(node.items(of: "rooms") == 1)
        #expect(try node.ask("room.info b")[3...4] == [.integer(1), epoch])
    }

    @Test("a room with a viewer keeps its position however long it is quiet")
    func quietRoom() throws {
        _ = node.visit(as: "fan", subscribe)
        let info = try node.ask("room.info a")
        node.pass(ms: 300_000, strideMs: 1_000)
        try node.restart(fromSnapshots: false)
        #expect(try node.ask("room.info a")[4] == info[4])
    }

    @Test("a message is sent again after 5 s, then 10 s, until it is acknowledged")
    func resends() throws {
        _ = node.visit(as: "fan")
        try node.ask("user.send fan - 1")
        let counts = [4_000, 2_000, 8_000, 2_000].map { node.read(afterMs: $0).count }
        #expect(counts == [1, 1, 0, 1])
        _ = node.visit(as: "fan", #"{"id":2,"rpc":{"method":"inbox.ack","data":{"seq":99}}}"#)
        #expect(node.read(afterMs: 30_000).isEmpty && node.items(of: "inboxes") == 0)
    }

    @Test("an inbox keeps its newest 1,000 messages, for seven days")
    func inboxLimits() throws {
        for number in 1...1_005 { try node.ask("user.send fan - \(number)") }
        let inbox = node.visit(as: "fan").dropFirst()
        #expect(inbox.count == 1_000 && inbox.first?.contains(#""data":6,"#) == true)
        try node.restart(fromSnapshots: true)
        node.pass(ms: 167 * 3_600_000, strideMs: 3_600_000)
        #expect(try node.unacknowledged("fan") == .integer(1_000))
        node.pass(ms: 4 * 3_600_000, strideMs: 1_800_000)
        #expect(node.items(of: "inboxes") == 0)
    }

    @Test("each follower gets one notice, wherever a restart cuts the work", arguments: 2...6)
    func notices(turns: Int) throws {
        let fans = 2_400
        for fan in 0..<fans { try node.ask("user.follow fan\(fan) host") }
        try node.ask("room.open a host host", turns: turns)
        try node.restart(fromSnapshots: turns % 2 == 0)
        try node.ask("room.open a host host")
        node.pass(ms: 2_000, strideMs: 100)
        // Follows, inboxes, and the notice on each shard.
        #expect(node.items(of: "inboxes") == 2 * fans + 4)
        for fan in stride(from: 0, to: fans, by: 37) {
            #expect(try node.unacknowledged("fan\(fan)") == .integer(1))
        }
        try node.ask("room.close a")
        #expect(node.visit(as: "fan0").count == 1)
        node.pass(ms: 15_000, strideMs: 500)
        #expect(node.items(of: "inboxes") == fans)
    }

    @Test("pages of the live list have no gap when rooms close between them")
    func listPages() throws {
        for room in 0..<300 { try node.ask("room.open r\(room) host h") }
        let first = try node.ask("room.list count 150")
        #expect(first[1].parts == (150..<300).reversed().map { .text("r\($0)") })
        for room in 100..<200 { try node.ask("room.close r\(room)") }
        let cursor = if case .text(let text) = first[0] { text } else { "" }
        let second = try node.ask("room.list cursor \(cursor) count 150")
        #expect(second == [.text("0"), .array((0..<100).reversed().map { .text("r\($0)") })])
    }

    @Test(
        "chat is shown at once, but it and its repeat are acknowledged only once it is committed",
        arguments: [true, false])
    func acknowledgement(isCommitted: Bool) {
        let keyed = chat.replacing(#""text""#, with: #""key":"k","text""#)
        func replies(_ lines: [String]) -> [Bool] {
            lines.filter { $0.hasPrefix(#"{"id":3"#) }.map { !$0.contains(#""code":100"#) }
        }
        _ = node.visit(as: "fan", subscribe)
        node.commits = .pending
        let early = node.send(keyed) + node.send(keyed)
        #expect(early.count { $0.contains("hello") } == 1)
        #expect(replies(early).isEmpty)
        node.commits = isCommitted ? .committed : .lost
        #expect(replies(node.read(afterMs: 500)) == [isCommitted, isCommitted])
        // The log has kept the message although its commit was in doubt, so a retry writes nothing.
        node.commits = .committed
        let records = node.log.records.count
        #expect(replies(node.send(keyed)) == [true])
        #expect(node.log.records.count == records)
    }

    @Test("a message that is resent to a new home is in the log once, until its key is forgotten")
    func resentAfterRestart() throws {
        let keyed = chat.replacing(#""text""#, with: #""key":"k","text""#)
        var copies: Int {
            node.log.records.count {
                String(decoding: $0.bytes, as: UTF8.self).contains("hello")
            }
        }
        for (waitMs, expected) in [(0, 1), (0, 1), (31_000, 2)] as [(Int64, Int)] {
            node.pass(ms: waitMs, strideMs: 1_000)
            try node.restart(fromSnapshots: false)
            _ = node.visit(as: "fan", subscribe)
            #expect(node.send(keyed).contains(#"{"id":3,"publish":{}}"#))
            #expect(copies == expected)
        }
    }

    @Test("with a full disk chat is shown, and is acknowledged when it has been written")
    func chatOnFullDisk() {
        _ = node.visit(as: "fan", subscribe)
        node.log.isStorageFull = true
        let early = node.send(chat)
        #expect(early.contains { $0.contains("hello") })
        #expect(!early.contains { $0.hasPrefix(#"{"id":3"#) })
        node.log.isStorageFull = false
        #expect(node.read(afterMs: 1_500).contains(#"{"id":3,"publish":{}}"#))
    }

    @Test("with a full disk viewers chat, senders get FULL, and the chat is written later")
    func fullDisk() throws {
        node.log.isStorageFull = true
        #expect(node.visit(as: "fan", subscribe + chat).contains { $0.contains("hello") })
        #expect(try node.ask("room.publish a - 1") == [.text("full")])
        #expect(try node.ask("user.send fan - 1") == [.text("full")])
        #expect(node.log.records.isEmpty)
        node.log.isStorageFull = false
        try node.ask("room.publish a - 1")
        #expect(node.read(afterMs: 1_500).contains { $0.contains(#""data":1,"offset":1"#) })
        let header = node.log.journal[0].header
        let rows = node.log.records.flatMap { Projection.rooms.project($0, header)?.rows ?? [] }
        #expect(rows.map(\.table) == ["room_events", "room_messages"])
    }
}
