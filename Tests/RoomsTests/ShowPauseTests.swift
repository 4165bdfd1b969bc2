import EdgeMachine
import EdgeTypes
import RoomTypes
import Testing

@testable import Rooms

@Suite("A pause is a state of the show")
struct ShowPauseTests {
    private static let pool = PoolName(.stock, "tea")
    private static let first = ShowPause.Ending(shiftMs: 60_000, requestHash: .max)
    private static let second = ShowPause.Ending(shiftMs: 120_000, requestHash: 2)
    private static let begun: [ShowPause.Step] = [
        .pause(actor: "lin", isOperator: false), .stop([.init(pool, resumedMs: 5)]),
    ]

    private func pause(after steps: [ShowPause.Step]) throws -> ShowPause? {
        try (Self.begun + steps).reduce(nil) {
            ShowPause.after(try #require(ShowPause.Step($1.bytes)), $0, nowMs: 9)
        }
    }

    @Test("the first request to resume decides the shift, and a new pause outlasts its end")
    func endsOnce() throws {
        #expect(try pause(after: [.end(Self.first), .end(Self.second)])?.ending == Self.first)
        #expect(try pause(after: [.end(Self.first), .finish(Self.first)]) == nil)
        let again = try pause(after: [.end(Self.first), Self.begun[0], .finish(Self.first)])
        #expect(again?.stops.count == 1 && again?.ending == nil)
    }

    @Test("a manager's further pause does not take an operator's over")
    func operators() throws {
        let found = try pause(after: [.pause(actor: "op", isOperator: true), Self.begun[0]])
        #expect(found?.isOperators == true && found?.actor == "op")
    }

    @Test("a pool that was resumed and paused again is no longer the show's to resume")
    func stops() throws {
        let found = try #require(try pause(after: []))
        var pool = ShowPlan.Pool(PoolName(.stock, "tea.fix"))
        #expect(!found.hasStopped(pool))
        pool.predecessors = [Self.pool]
        #expect(found.hasStopped(pool))
        pool.resumedMs = 6
        #expect(!found.hasStopped(pool))
    }

    @Test("a snapshot and a reply keep it, and it ends with the broadcast")
    func formats() throws {
        let found = try #require(try pause(after: [.end(Self.first)]))
        #expect(ShowPause(found.value) == found)
        let name = try #require(RoomID("gala".utf8))
        var room = RoomState(name, epoch: 1)
        func apply(_ change: RoomRecord.Change) throws {
            let record = RoomRecord(room: name, epoch: 1, offset: 0, event: [], change: change)
            let read = try #require(RoomRecord(RoomRecordType.changed.make(record.write)))
            room.apply(read, timeMs: 9, sequence: 1)
        }
        try apply(.showPaused(found))
        var fields = FieldWriter()
        room.write(to: &fields)
        var reader = FieldReader(fields.bytes)
        #expect(
            RoomState(reading: &reader)?.pause == found && fields.bytes.count == room.encodedBytes)
        let host = try #require(RoomUser(Array("7".utf8)))
        try apply(.closed(Broadcast(host: host, title: "", cover: "", openedMs: 1)))
        #expect(room.pause == nil)
    }
}
