import EdgeCore
import EdgeMachine
import EdgeTypes
import EdgeWire
import Pools
import Procedures
import Testing

@testable import CoreTestSupport

@Suite("A pool that a show has paused")
struct PausedShowTests {
    private func check(_ core: DomainCore) throws -> ShowCheck? {
        try core.pool("RAIN.RESUME p")
        return core.replies[core.sent].flatMap { ShowCheck($0) }
    }

    private func stop(for room: Text64, _ core: DomainCore) -> CoreAnswer? {
        let (request, payload) = ShowStop.request(.rain, "p", for: [room], actor: "ann")
        let number = core.send(request, payload)
        return core.answers[number]
    }

    private func send(_ check: ShowCheck, _ core: DomainCore) {
        let (request, payload) = check.passed(.unassigned)
        _ = core.send(request, payload)
    }

    @Test(
        "it resumes only after its rooms were asked, also after a restart",
        arguments: [true, false])
    func asks(fromSnapshots: Bool) throws {
        let core = DomainCore(shards: 4)
        try core.pool("RAIN.CREATE p AMOUNT 90 COUNT 9")
        for room in ["a", "b", "a"] as [Text64] { #expect(stop(for: room, core) == .ok) }
        try core.restart(fromSnapshots: fromSnapshots)
        let asked = try #require(try check(core))
        #expect(asked.rooms == ["a", "b"])
        #expect(try core.word("RAIN.GRAB p 1") == "paused")
        send(asked, core)
        #expect(try core.word("RAIN.GRAB p 1") == "granted")
        try core.pool("RAIN.PAUSE p")
        #expect(try core.word("RAIN.RESUME p") == "ok")
    }

    @Test("a reply from before a show's latest pause does not let it run")
    func outdated() throws {
        let core = DomainCore(shards: 4)
        try core.pool("RAIN.CREATE p AMOUNT 90 COUNT 9")
        #expect(stop(for: "a", core) == .ok)
        let asked = try #require(try check(core))
        #expect(stop(for: "a", core) == .ok)
        send(asked, core)
        #expect(try core.word("RAIN.GRAB p 1") == "paused")
    }

    @Test("it takes a limited number of shows, and none once it is closed")
    func limits() throws {
        let core = DomainCore(shards: 4)
        try core.pool("RAIN.CREATE p AMOUNT 90 COUNT 9")
        func code(_ room: String) -> ErrorCode? {
            if case .error(let code, _)? = stop(for: Text64(room), core) { code } else { nil }
        }
        #expect((0..<256).allSatisfy { code("r\($0)") == nil })
        #expect([code("r0"), code("r256")] == [nil, .full])
        try core.pool("RAIN.CLOSE p")
        #expect(code("r0") == .badArgument)
    }

    @Test("until the upgrade is finished, a show only pauses it")
    func earlierProtocol() {
        let stop = ShowStop.request(.rain, "p", for: ["a"], actor: "ann", spoken: 26)
        #expect(stop.request.operation == .poolPause)
    }
}
