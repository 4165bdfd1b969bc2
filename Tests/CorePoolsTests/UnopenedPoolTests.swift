import EdgeCluster
import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Testing

@testable import CoreTestSupport

@Suite("The loss of a shard before a pool opens")
struct UnopenedPoolTests {
    private let core = DomainCore(shards: 4)
    private static let creations = [
        "RAIN.CREATE p AMOUNT 800 COUNT 80", "STOCK.CREATE p UNITS 80 PRICE 5",
    ]

    private func quarantines(afterLosing shards: [ShardID]) -> Int {
        for shard in shards { core.step { $0.replicas = [.fence(shard), .lostEntries(shard)] } }
        return core.journal.count { if case .sliceQuarantined = $0.entry { true } else { false } }
    }

    @Test(
        "only a pool that may have opened is quarantined", arguments: creations,
        [("+20h", 0), ("+30s", 4), ("0", 4)])
    func opening(creation: String, expected: (opens: String, quarantines: Int)) throws {
        try core.pool("\(creation) SLICES 4 OPENS \(expected.opens)")
        #expect(quarantines(afterLosing: [0, 1, 2, 3]) == expected.quarantines)
    }

    @Test("a slice that has lost an earlier opening is quarantined", arguments: creations)
    func lostAlteration(creation: String) throws {
        try core.pool("\(creation) SLICES 4 OPENS +20h")
        let count = core.journal.count
        try core.pool(creation.prefix { $0 != "." } + ".ALTER p sooner OPENS now")
        let shard = (core.journal[count].header.shard + 1) % 4
        core.journal =
            core.journal[..<count] + core.journal[count...].filter { $0.header.shard != shard }
        try core.restart(fromSnapshots: false)
        #expect(quarantines(afterLosing: [shard]) == 1)
    }
}
