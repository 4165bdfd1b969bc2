import Coordinator
import EdgeLedger
import EdgeMachine
import EdgeReconciler
import EdgeTypes

/// The store's model, as a `Coordinator` reads it. It exports nothing, and has no gaps.
struct ModelHistory: StoreState {
    let store: StoreModel
    let world: World

    func record(of pool: PoolKey) -> RetiredPool? { store.retiredRains[pool] }

    func sliceBooks(of pool: PoolKey) -> [SliceBooks] {
        store.fold.slices.filter { $0.pool == pool }.sorted { $0.slice < $1.slice }.map(\.books)
    }

    func sequence(of shard: ShardID) -> UInt64 { store.marks[shard].sequence }

    func claims(_ question: ArchivedQuestion) -> [ArchivedClaim] {
        let claims = store.claims(question)
        if !claims.isEmpty { world.probe(.archivedWinnerAnswered) }
        return claims
    }

    func orders(_ question: ArchivedOrders) -> [StoredOrder] {
        let orders = store.orders(question)
        if !orders.isEmpty { world.probe(.archivedOrderAnswered) }
        return orders
    }

    func rows(_ query: RowQuery) -> [[Projection.Cell]] {
        if world.walletDefect == .unstoredRequest, query.table.name == "request_ids" { return [] }
        return store.projected.rows(query)
    }

    func exportedBeforeMs() -> UnixMs? { nil }
    func exportedBeforeMs(of pool: PoolKey) -> UnixMs? { nil }
    func checkGaps(ofRetired pool: PoolKey, on shard: ShardID) {}

    func closedPools(_ family: PoolFamily, after cursor: Text64, limit: Int) -> [String] {
        preconditionFailure("no simulated client lists pools")
    }

    func winners(of rain: Text64, _ totals: WinnerTotals, count: Int, after last: StoredWinners?)
        -> StoredWinners
    {
        preconditionFailure("no simulated client asks for a rain's winners")
    }
}

extension StoreModel {
    /// The rows of a projection's table; nil while the store is down, or behind the query.
    func read(_ query: RowQuery) -> [[Projection.Cell]]? {
        guard let marks = try? watermarks(),
            query.seen.map({ marks[$0.shard].sequence >= $0.sequence }) ?? true
        else { return nil }
        return projected.rows(query)
    }
}
