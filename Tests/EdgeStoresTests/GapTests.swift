import Audit
import Checkpoints
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeReconciler
import EdgeStores
import EdgeTypes
import StoreQueries
import Testing

@testable import Wallets

@Suite("A store that goes on after a gap")
struct GapTests {
    private let header = EntryHeader(shard: 1, epoch: 2, sequence: 50, timeMs: 9_000)

    @discardableResult
    private func accept(_ repair: GapRepair, _ pools: PoolCheckpoint = PoolCheckpoint()) throws
        -> StoreGap
    {
        let end = Watermark(epoch: header.epoch, sequence: header.sequence, timeMs: header.timeMs)
        return try [UInt8(7)].withUnsafeBytes {
            try repair.accept(
                ShardRange(shard: 1, from: .origin, to: end), snapshot: $0, at: header, pools,
                WalletCheckpoint()
            ).gap
        }
    }

    @Test("A gap is accepted once, and its snapshot can rebuild the shard")
    func acceptedOnce() throws {
        let scratch = try Scratch()
        let store = try StoreURL("sqlite:" + scratch.file())
        let repair = try GapRepair(store, shards: 2)
        let gap = try accept(repair)
        #expect(throws: StoreError.self) { try accept(repair) }
        #expect(gap.sequences == 1...50)
        #expect(try StoreHistory(store).gaps() == [gap])
        #expect(try StoredLog(store).canRestore(1, after: 0))
        #expect(try StoredLog(store).snapshot(at: header) == [7])
    }

    @Test("A missing record of a pool is a gap only if one was written in it", arguments: [0, 1])
    func retiredPools(lastChange: Int) throws {
        let scratch = try Scratch()
        let store = try StoreURL("sqlite:" + scratch.file())
        var pools = PoolCheckpoint()
        pools.lastChanges[.retiredPools] = UInt64(lastChange)
        let gap = try accept(GapRepair(store, shards: 2), pools)
        let (history, pool) = (try StoreHistory(store), PoolKey(rawValue: 5))
        try history.checkGaps(ofRetired: pool, on: 0)
        guard lastChange > 0 else { return try history.checkGaps(ofRetired: pool, on: 1) }
        #expect(throws: gap) { try history.checkGaps(ofRetired: pool, on: 1) }
    }

    @Test("A request id is not disproved by a store with a gap since its time")
    func requestIDs() throws {
        let scratch = try Scratch()
        let store = try StoreURL("sqlite:" + scratch.file())
        let gap = try accept(GapRepair(store, shards: 2))
        func rows(shard: ShardID, sinceMs: UnixMs) throws -> [[Projection.Cell]] {
            let hit = RetiredRequests.Hit(sinceMs: sinceMs, sequence: 60)
            return try StoreHistory(store).rows(RequestCheck(shard: shard, key: 5, hit: hit).query)
        }
        #expect(throws: gap) { try rows(shard: 1, sinceMs: 9_000) }
        #expect(try rows(shard: 1, sinceMs: 10_000).isEmpty && rows(shard: 0, sinceMs: 0).isEmpty)
    }

    @Test("Postings are completed once, and only if no money has moved meanwhile")
    func balancing() throws {
        let scratch = try Scratch()
        let path = scratch.file()
        let store = try StoreURL("sqlite:" + path)
        let repair = try GapRepair(store, shards: 2)
        try accept(repair)
        let earlier = try repair.transit()
        try tamper(path, "INSERT INTO wallets VALUES ('user:1', 30, 0), ('external:a', -30, 0)")
        try tamper(path, "INSERT INTO wallet_transit VALUES (0, -30, 0), (1, 30, 0)")
        #expect(try repair.balance(at: earlier) == nil)
        #expect(try repair.balance(at: repair.transit()) == 2)
        #expect(try repair.balance(at: repair.transit()) == nil)

        func balances(after: String) throws -> [Int64?] {
            try StoreHistory(store).statement(
                of: WalletName(user: 1), after: after, before: "g", openingFen: nil, limit: 9
            ).map { $0[8].number }
        }
        #expect(try balances(after: "") == [0, 30])
        #expect(try balances(after: TransferID.bound(atMs: 9_001)) == [])
    }
}
