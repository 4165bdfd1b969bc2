import EdgeCore
import EdgeMemory
import EdgeTypes
import Pools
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
}
