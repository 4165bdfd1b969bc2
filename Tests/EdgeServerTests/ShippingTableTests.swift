import EdgeTypes
import Testing

@testable import EdgeServer

@Suite struct ShippingTableTests {
    @Test("the store is not expected to have entries that follow a stalled commit")
    func stalledCommit() {
        let table = ShippingTable(shards: 2)
        table.set(0, isServing: true, born: 0, committed: 4)
        table.set(1, isServing: true, born: 0, committed: 9)
        _ = table.verdicts()(EntryHeader(shard: 0, epoch: 1, sequence: 5, timeMs: 0))
        #expect(table.expectedInStore(nowNs: 0).map(\.sequence) == [4, 9])
        table.set(0, isServing: true, born: 0, committed: 4)
        #expect(table.expectedInStore(nowNs: .max).isEmpty)
        table.set(0, isServing: true, born: 0, committed: 5)
        #expect(table.expectedInStore(nowNs: .max).map(\.sequence) == [5, 9])
    }
}
