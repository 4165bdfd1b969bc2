import EdgeTypes
import RoomTypes
import Testing

@testable import EdgeMachine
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

    /// What a room with this pause decides about a rain that is being attached.
    private func attach(
        _ stage: PoolAttachment.Stage, in pause: ShowPause?,
        _ change: (inout PoolAnnouncement) -> Void = { _ in }
    ) -> [String] {
        var room = RoomState(TestCluster.room, epoch: 1)
        let record = RoomRecord(
            room: room.name, epoch: 1, offset: 0, event: [], change: .showPaused(pause))
        room.apply(record, timeMs: 9, sequence: 1)
        var told = PoolAnnouncement(pool: PoolName(.rain, "late"), state: .open, opensAtMs: 0)
        change(&told)
        let given = PoolAttachment(
            room: room.name, caller: Caller(node: 0, core: 0, id: 1), told: told, stage: stage)
        let decision = Decision(.attach(given), room, RecentRequests(), ShardStep())
        let steps = decision.changes.map { change, _ -> String in
            switch change {
            case .showPaused(let new) where new?.hasStopped(.init(told.pool)) == true: "stop"
            case .announced(let new): new.run.isPaused ? "announce paused" : "announce"
            default: "other"
            }
        }
        switch decision.signal?.signal {
        case .attaching(let next)?: return steps + ["\(next.stage)"]
        case .result(_, .ok)?: return steps + ["ok"]
        default: return steps
        }
    }

    @Test("a pool that joins a paused show is announced only once it is paused")
    func attaching() throws {
        let (paused, ending) = (try pause(after: []), try pause(after: [.end(Self.first)]))
        let stopped = try pause(after: [.stop([.init(PoolName(.rain, "late"), resumedMs: 0)])])
        #expect(attach(.new, in: paused) == ["stop", "pausing"])
        #expect(attach(.pausing, in: stopped) == ["announce paused", "ok"])
        #expect(attach(.pausing, in: paused) == ["stop", "announce paused", "ok"])
        #expect(attach(.resuming, in: paused) == ["stop", "pausing"])
        for over in [ending, nil] {
            #expect(attach(.new, in: over) == ["announce", "ok"])
            #expect(attach(.pausing, in: over) == ["resuming"])
            #expect(attach(.resuming, in: over) == ["announce", "ok"])
        }
    }

    @Test("a pause does not take over a viewer's red packet, or a pool that is paused or closed")
    func exempt() throws {
        let paused = try pause(after: [])
        #expect(attach(.new, in: paused) { $0.terms.fen = 1 } == ["announce", "ok"])
        #expect(attach(.new, in: paused) { $0.run.isPaused = true } == ["pausing"])
        for pause in [paused, nil] {
            let steps = attach(.pausing, in: pause) { $0.run.isPaused = true }
            #expect(steps == ["announce paused", "ok"])
        }
        #expect(attach(.rejected, in: paused) == ["announce", "ok"])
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
