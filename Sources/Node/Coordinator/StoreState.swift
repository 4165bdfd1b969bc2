import EdgeLedger
import EdgeMachine
import EdgeTypes

/// What a `Coordinator` reads from the store. All calls of one query see one state of it.
package protocol StoreState: RetiredRows {
    /// Rows of a projection's table.
    func rows(_ query: RowQuery) throws -> [[Projection.Cell]]
    /// The names of closed rains or SKUs after a cursor, in byte order.
    func closedPools(_ family: PoolFamily, after cursor: Text64, limit: Int) throws -> [String]
    /// The time before which a retired pool's rows may be in export files.
    func exportedBeforeMs(of pool: PoolKey) throws -> UnixMs?
    /// Throws if a gap in the store may hide a retired pool's record.
    func checkGaps(ofRetired pool: PoolKey, on shard: ShardID) throws
    /// Reads more of a rain's claims, from where the scan `last` has stopped.
    func winners(of rain: Text64, _ totals: WinnerTotals, count: Int, after last: StoredWinners?)
        throws -> StoredWinners
}

/// The conditions under which a query of the store runs.
package struct ReadTerms: Sendable {
    /// The `EntryID`s that the store must have.
    package var seen: [Int64]
    package var importance: Importance
    /// True if live grabs wait behind the query, which then does not wait for a silent store.
    package var isUrgent: Bool

    package init(seen: [Int64] = [], importance: Importance = .critical, isUrgent: Bool = false) {
        (self.seen, self.importance, self.isUrgent) = (seen, importance, isUrgent)
    }

    package init(for query: RowQuery, importance: Importance) {
        let seen = query.seen.map { [EntryID.of(shard: $0.shard, sequence: $0.sequence)] }
        self.init(seen: seen ?? [], importance: importance)
    }

    func having(_ seen: [Int64]) -> Self {
        Self(seen: seen, importance: importance, isUrgent: isUrgent)
    }
}

/// Why a query of the store has no result.
package struct StoreFailure: Error {
    package enum Cause: Sendable { case behind, gap, other }

    package let text: String
    package let cause: Cause

    package init(_ text: String, cause: Cause = .other) { (self.text, self.cause) = (text, cause) }

    package static let behind = Self(
        "it has left memory, and the store has not come as far again", cause: .behind)
    package static let down = Self("it has left memory, and the store does not answer")
}
