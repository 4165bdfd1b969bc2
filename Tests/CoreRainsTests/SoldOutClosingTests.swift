import EdgeCore
import EdgeMemory
import EdgeTypes
import EdgeWire
import Pools
import Testing

@testable import CoreTestSupport

@Suite("A sold-out rain closes by itself")
struct SoldOutClosingTests {
    private let core = DomainCore(shards: 4) {
        $0.closeSoldOutAfterMs = Limits.soldOutRainMs
        $0.smallRains.unpacked = 0
        $0.archiveAfterMs = 1_000
    }

    private func state(_ id: String) throws -> Value? { try core.info("RAIN.INFO \(id)", "state") }

    private var settled: Int {
        core.records.count { if case .settled? = PoolRecord($0) { true } else { false } }
    }

    @Test(
        "it settles once, and grabs still get `soldout`",
        arguments: ["", " SLICES 3", " GROUP g", " DRAW 1", " DRAW 1 SLICES 2"], [false, true])
    func closes(options: String, fromSnapshots: Bool) throws {
        try core.delivered("group.set g")
        let creation = "RAIN.CREATE r AMOUNT 600 COUNT 6" + options
        try core.pool(creation)
        for user in 1...6 {
            let (request, payload) = try DomainCore.parse("RAIN.GRAB r \(user)", isSalted: false)
            _ = core.send(request, payload)
        }
        core.pass(ms: 3_000)
        try #require(core.winners("r").count == 6)
        try core.restart(fromSnapshots: fromSnapshots)
        core.pass(ms: 25_000, strideMs: 1_000)
        #expect(try state("r") == .text("open"))
        core.pass(ms: 15_000, strideMs: 500)
        try core.restart(fromSnapshots: fromSnapshots)
        #expect(try state("r") == .text("closed") && settled == 1)
        #expect(try core.info("RAIN.INFO r", "sold_out") == .integer(1))
        #expect(try [1, 7].map { try core.word("RAIN.GRAB r \($0)") } == ["repeat", "soldout"])
        #expect(try [creation, "RAIN.CLOSE r"].map { try core.word($0) } == ["exists", "ok"])
    }

    @Test(
        "once its claims have left memory, only winners need the store",
        arguments: ["", " SLICES 3", " GROUP g"])
    func archived(options: String) throws {
        try core.delivered("group.set g")
        try core.pool("RAIN.CREATE r AMOUNT 600 COUNT 6" + options)
        for user in ["1", "2", "3", "4", "5", "ann"] {
            #expect(try core.word("RAIN.GRAB r \(user)") == "granted")
        }
        for _ in 0..<50 {
            core.pass(ms: 1_000, strideMs: 1_000)
            let headers = core.journal.map(\.header)
            core.step { batch in
                for header in headers {
                    batch.replicas.append(.stored(header.shard, header.sequence))
                }
            }
        }
        func needsStore(_ user: String) throws -> Bool {
            let before = core.node.counters.archivedQuestions
            let (request, payload) = try DomainCore.parse("RAIN.GRAB r \(user)", isSalted: false)
            _ = core.send(request, payload)
            return core.node.counters.archivedQuestions > before
        }
        #expect(try ["1", "ann", "7", "bob"].map(needsStore) == [true, true, false, false])
        #expect(
            try ["7", "bob"].map { try core.word("RAIN.GRAB r \($0)") } == ["soldout", "soldout"])
    }

    @Test("other rains stay open: with packets left, paused, a viewer's, or stored by 0.8.0")
    func staysOpen() throws {
        try core.createStored("RAIN.CREATE old AMOUNT 9 COUNT 1") { $0.closesWhenSoldOut = false }
        for line in [
            "left AMOUNT 9 COUNT 2", "sliced AMOUNT 9 COUNT 4 SLICES 2", "paused AMOUNT 9 COUNT 1",
            "packet AMOUNT 9 COUNT 1 MAKER viewer",
        ] { try core.pool("RAIN.CREATE " + line) }
        let ids = ["old", "left", "sliced", "paused", "packet"]
        for id in ids { #expect(try core.word("RAIN.GRAB \(id) 1") == "granted") }
        try core.pool("RAIN.PAUSE paused")
        core.pass(ms: 80_000, strideMs: 1_000)
        #expect(try ids.map(state) == ["open", "open", "open", "paused", "open"].map(Value.text))
    }
}
