import EdgeCore
import EdgeMemory
import EdgeTypes
import EdgeWire
import Pools
import Procedures
import Testing

@testable import CoreTestSupport

@Suite("The pause of a restored or copied node")
struct RestorePauseTests {
    @Test(
        "its end resumes only a pool that no one else has paused",
        arguments: [
            (before: [], meanwhile: [], outcome: "granted"),
            (before: [], meanwhile: ["RESUME"], outcome: "granted"),
            (before: ["PAUSE"], meanwhile: [], outcome: "paused"),
            (before: [], meanwhile: ["PAUSE"], outcome: "paused"),
            (before: [], meanwhile: ["RESUME", "PAUSE"], outcome: "paused"),
        ] as [(before: [String], meanwhile: [String], outcome: String)], [true, false])
    func ends(row: (before: [String], meanwhile: [String], outcome: String), fromSnapshots: Bool)
        throws
    {
        let core = DomainCore(shards: 4)
        func send(_ operation: EdgeTypes.Operation) {
            let (request, payload) = RestorePause.request(operation, .of(.rain, "p"), .rain)
            let number = core.send(request, payload)
            #expect(core.answers[number] == .ok)
        }
        try core.pool("RAIN.CREATE p AMOUNT 90 COUNT 9")
        for verb in row.before { try core.pool("RAIN.\(verb) p") }
        send(.poolPause)
        #expect(try core.word("RAIN.GRAB p 1") == "paused")
        for verb in row.meanwhile { try core.pool("RAIN.\(verb) p") }
        try core.restart(fromSnapshots: fromSnapshots)
        send(.poolResume)
        #expect(try core.word("RAIN.GRAB p 1") == row.outcome)
    }

    private func restore(_ operation: EdgeTypes.Operation, _ core: DomainCore) {
        let (request, payload) = RestorePause.request(operation, .of(.rain, "p"), .rain)
        let number = core.send(request, payload)
        #expect(core.answers[number] == .ok)
    }

    private func pauseShow(_ core: DomainCore) {
        let (request, payload) = ShowStop.request(.rain, "p", for: ["room"], actor: "ann")
        let number = core.send(request, payload)
        #expect(core.answers[number] == .ok)
    }

    /// Sends a RESUME as a listener does once the show's pause has ended.
    private func resume(forShow: Bool, _ core: DomainCore) {
        var request = Request(
            ticket: .unassigned, operation: .poolResume, family: .rain, pool: .of(.rain, "p"))
        request.isForShow = forShow
        let number = core.send(request, .actor("ann"))
        guard let check = core.replies[number].flatMap({ ShowCheck($0) }) else { return }
        let (passed, payload) = check.passed(.unassigned)
        #expect(passed.isForShow == forShow)
        _ = core.send(passed, payload)
    }

    @Test(
        "a show does not end it, whichever has paused the pool first",
        arguments: [true, false], [true, false])
    func outlastsShow(isShowFirst: Bool, wasMoved: Bool) throws {
        let core = DomainCore(shards: 4)
        try core.pool("RAIN.CREATE p AMOUNT 90 COUNT 9")
        if isShowFirst { pauseShow(core) }
        restore(.poolPause, core)
        if !isShowFirst { pauseShow(core) }
        try core.restart(fromSnapshots: wasMoved)
        resume(forShow: true, core)
        #expect(try core.word("RAIN.GRAB p 1") == "paused")
        if wasMoved { restore(.poolResume, core) }
        #expect(try core.word("RAIN.GRAB p 1") == "paused")
        resume(forShow: wasMoved, core)
        #expect(try core.word("RAIN.GRAB p 1") == "granted")
    }

    @Test("no one resumes a pool until `recover` has settled a copy", arguments: [true, false])
    func awaitsRecover(wasPaused: Bool) throws {
        let core = DomainCore(shards: 4)
        try core.pool("RAIN.CREATE p AMOUNT 90 COUNT 9")
        if wasPaused { try core.pool("RAIN.PAUSE p") }
        core.node.isCopy = true
        restore(.poolPause, core)
        resume(forShow: false, core)
        #expect(try core.word("RAIN.GRAB p 1") == "paused")
        core.node.isCopy = false
        resume(forShow: false, core)
        #expect(try core.word("RAIN.GRAB p 1") == "granted")
    }
}
