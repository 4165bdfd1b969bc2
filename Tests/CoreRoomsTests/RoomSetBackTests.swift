import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Testing

@testable import CoreTestSupport
@testable import Rooms

private let hourMs = DomainCore.hourMs
private let yearMs = DomainCore.yearMs
private let subscribe = #"{"id":2,"subscribe":{"channel":"room:a"}}"#
private let chat = #"{"id":3,"publish":{"channel":"room:a","data":{"text":"hello"}}}"#

@Suite("Rooms and inboxes after a wrong clock")
struct RoomSetBackTests {
    private let node = RoomNode()

    private func undergo(_ interruption: Interruption) throws {
        guard interruption != .nothing else { return }
        try node.restart(fromSnapshots: interruption == .restartFromSnapshots)
    }

    private func isMuted(_ user: String) -> Bool {
        node.visit(as: user, subscribe + chat).contains { $0.contains(#""code":1002"#) }
    }

    private func isBanned(_ user: String) -> Bool {
        node.visit(as: user, subscribe).contains { $0.contains(#""code":103"#) }
    }

    @Test("only mutes and bans from the false future move", arguments: Interruption.allCases)
    func sanctions(interruption: Interruption) throws {
        try node.ask("room.mute a early 30000")
        node.log.jump(byMs: 8 * hourMs)
        for line in ["room.mute a loud 60", "room.ban a rude seconds 60", "room.ban a worst"] {
            try node.ask(line)
        }
        try undergo(interruption)
        node.log.correct(byMs: 8 * hourMs)
        node.pass(ms: 30_000, strideMs: 1_000)
        try undergo(interruption)
        #expect(isMuted("loud") && isBanned("rude"))
        node.pass(ms: 31_000, strideMs: 1_000)
        #expect(!isMuted("loud") && !isBanned("rude"))
        node.pass(ms: hourMs, strideMs: 600_000)
        #expect(isMuted("early") && isBanned("worst"))
        #expect(try node.log.agreesWithReplica())
    }

    @Test("a mute that an earlier release gave in the false future keeps what it had left")
    func spoiledMute() throws {
        node.log.jump(byMs: yearMs)
        try node.ask("room.mute a loud 60")
        // Before protocol 17, the record of a mute ended before its `sinceMs`.
        var record = try #require(node.log.records.last)
        #expect(try #require(RoomRecord(record)).sinceMs > 0)
        record.bytes.removeLast(8)
        #expect(try #require(RoomRecord(record)).sinceMs == 0)
        node.log.journal[node.log.journal.count - 1].entry = .record(record)
        try node.restart(fromSnapshots: false)
        try node.restart(fromSnapshots: true)
        node.log.correct(byMs: yearMs)
        node.pass(ms: 30_000, strideMs: 1_000)
        #expect(isMuted("loud"))
        node.pass(ms: 31_000, strideMs: 1_000)
        #expect(!isMuted("loud"))
    }

    @Test("the ids of chat messages keep growing", arguments: Interruption.allCases)
    func chatIDs(interruption: Interruption) throws {
        node.log.jump(byMs: 8 * hourMs)
        _ = node.visit(as: "first", subscribe + chat)
        node.log.correct(byMs: 8 * hourMs)
        for user in ["second", "third"] {
            try undergo(interruption)
            _ = node.visit(as: user, subscribe + chat)
        }
        let header = node.log.journal[0].header
        let ids = node.log.records.filter { $0.domain == Projection.rooms.domain }
            .flatMap { Projection.rooms.project($0, header)?.rows ?? [] }
            .filter { $0.table == "room_messages" }.compactMap { $0.key[1].text }
        #expect(ids.count == 3 && ids == ids.sorted())
    }

    @Test("gift events keep their distance when the time goes back and returns")
    func giftEvents() throws {
        let core = DomainCore()
        func give(_ key: String) throws {
            _ = try core.send("gift.pay user:1 a rose \(key) 1 host 2")
            for _ in 0..<5 {
                let frames = core.messages
                core.messages = []
                core.step { $0.frames = frames }
                core.pass(ms: 10)
            }
        }
        _ = try core.settled("wallet.transfer external:bank user:1 10 first")
        _ = try core.settled("gift.set rose price 1")
        try give("early")
        core.correct(byMs: hourMs)
        try give("late")
        core.jump(byMs: hourMs)
        core.pass(ms: 500, strideMs: 10)
        let timesMs = core.journal.compactMap { header, entry -> UnixMs? in
            guard case .record(let record) = entry, record.domain == Projection.rooms.domain,
                let rows = Projection.rooms.project(record, header)?.rows
            else { return nil }
            return rows.contains { $0.table == "room_events" } ? header.timeMs : nil
        }
        try #require(timesMs.count == 2 && core.setBackCount == 1)
        #expect((250...260 + TimingWheel.tickMs).contains(timesMs[1] - timesMs[0]))
    }

    @Test("a year ahead for minutes forgets no message or request id, also on replay")
    func forgetsNothing() throws {
        let lines = ["room.publish a r1 1", "user.send fan r1 2"]
        for line in lines { try node.ask(line) }
        try node.restart(fromSnapshots: true)
        node.log.jump(byMs: yearMs)
        for line in ["room.publish a r2 1", "user.send fan r2 2"] { try node.ask(line) }
        node.pass(ms: 840_000, strideMs: 5_000)
        #expect(try node.unacknowledged("fan") == .integer(2))
        for line in lines { #expect(try node.ask(line).first == .text("repeat")) }
        node.log.correct(byMs: yearMs)
        try node.restart(fromSnapshots: false)
        #expect(try node.unacknowledged("fan") == .integer(2))
        for line in lines { #expect(try node.ask(line).first == .text("repeat")) }
    }

    @Test("what was stamped a year ahead has its usual life", arguments: Interruption.allCases)
    func futureStamps(interruption: Interruption) throws {
        node.log.jump(byMs: yearMs)
        for line in ["room.publish a r1 1", "user.send fan r1 2"] { try node.ask(line) }
        node.log.correct(byMs: yearMs)
        try undergo(interruption)
        node.pass(ms: 167 * hourMs, strideMs: hourMs)
        #expect(try node.unacknowledged("fan") == .integer(1))
        #expect(try node.ask("room.publish a r1 1").first != .text("repeat"))
        node.pass(ms: 4 * hourMs, strideMs: hourMs / 2)
        #expect(node.items(of: "inboxes") == 0)
    }
}
