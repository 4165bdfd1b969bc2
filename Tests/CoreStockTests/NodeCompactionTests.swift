import EdgeCore
import EdgeMemory
import EdgeTypes
import Testing

@testable import CoreTestSupport

@Suite("A compaction between the steps of a node")
struct NodeCompactionTests {
    @Test("it keeps what becomes of the orders that it has read")
    func changedMeanwhile() throws {
        let core = DomainCore { ($0.archiveOrdersAfterMs, $0.compactedRecords) = (1_000, 1) }
        for sku in ["kept", "old"] {
            try #require(try core.pool("STOCK.CREATE \(sku) UNITS 99 PRICE 1 SLICES 1") == .ok)
        }
        let kept = try (1...2).map { try core.order("STOCK.RESERVE kept \($0) 1 r") }
        for user in 1...50 {
            _ = try core.pool("ORDER.PAY \(try core.order("STOCK.RESERVE old \(user) 1 r")) p")
        }
        let (close, payload) = try DomainCore.parse("STOCK.CLOSE old", isSalted: false)
        _ = core.send(close, payload)
        var isArchived: Bool {
            core.journal.contains { if case .sliceArchived = $0.entry { true } else { false } }
        }
        for _ in 0..<600 where !isArchived {
            let sequence = core.node.sequence(of: 0)
            core.step { $0.replicas.append(.stored(0, sequence)) }
            core.pass(ms: 100)
        }
        try #require(isArchived)

        // Each step reads one record: the two slices, the kept orders, and then a hundred others.
        core.pass(ms: 40, strideMs: 2)
        #expect(try core.pool("ORDER.CANCEL \(kept[0])") == .outcome(.cancelled))
        #expect(try core.pool("ORDER.PAY \(kept[1]) p") == .outcome(.paid))
        try #require(core.node.counters.compactions == 0)
        core.pass(ms: 1_000, strideMs: 2)
        try #require(core.node.counters.compactions == 1)
        for (order, state) in zip(kept, ["cancelled", "paid"]) {
            guard case .body(.map(let fields)) = try core.pool("ORDER.INFO \(order)") else {
                throw CancellationError()
            }
            #expect(fields.first { $0.key == "state" }?.value == .text(state))
        }
    }
}
