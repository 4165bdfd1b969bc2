public import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeStores
public import EdgeTypes
import StoreRetention
import Wallets

/// Keeps a lookup from taking a row that was lost in a gap for one that never existed. Each check
/// throws the `StoreGap` if the result cannot be trusted.
extension StoreHistory {
    /// The accepted gaps of one shard, or of all.
    public func gaps(of shard: ShardID? = nil) throws -> [StoreGap] {
        try StoredGaps.read(of: shard, engine)
    }

    private func check(_ shard: ShardID, hides: (StoreGap) throws -> Bool) throws {
        if let gap = try gaps(of: shard).first(where: hides) { throw gap }
    }

    func checkGaps(_ question: ArchivedQuestion, found: [ArchivedClaim]) throws {
        if found.count >= question.limit { return }
        if question.requestHash != 0,
            found.contains(where: { $0.requestHash == question.requestHash })
        {
            return
        }
        try check(EntryID.shard(of: question.last)) {
            $0.sequences.lowerBound <= EntryID.sequence(of: question.last)
                && $0.sequences.upperBound > EntryID.sequence(of: question.first)
        }
    }

    func checkGaps(_ question: ArchivedOrders, found: [StoredOrder]) throws {
        if question.operation == .orders || question.operation == .reserve {
            let slice = SliceKey(pool: .of(.stock, question.sku), slice: question.slice)
            return try check(EntryID.shard(of: question.last)) {
                try StoredGaps.hidesOrders($0, of: slice, engine)
            }
        }
        try check(question.order.shard) { gap in
            guard question.order.number < gap.nextOrder else { return false }
            guard let order = found.first?.record else { return gap.losses.contains(.orders) }
            let slice = SliceKey(pool: order.pool, slice: order.slice)
            return try StoredGaps.hidesOrders(gap, of: slice, engine)
        }
    }

    /// For a pool that is in a shard's filter of retired pools.
    public func checkGaps(ofRetired pool: PoolKey, on shard: ShardID) throws {
        try check(shard) { try $0.losses.contains(.retiredPools) && record(of: pool) == nil }
    }

    /// For the lookups by key that decide about money.
    func checkGaps(_ query: RowQuery, found: [[Projection.Cell]]) throws {
        if query.table.name == "request_ids", found.isEmpty, let seen = query.seen {
            // An id gets its row after its request, which is no older than the query's bound.
            let sinceMs = query.conditions.last?.value.number ?? 0
            return try check(seen.shard) {
                $0.sequences.lowerBound <= seen.sequence && $0.timesMs.upperBound >= sinceMs
            }
        }
        guard let first = query.conditions.first, first.column == query.table.columns[0].name,
            first.relation == .equal, let key = first.value.text
        else { return }
        if query.table.name == "holds", let hold = WalletCheckpoint.origin(ofHold: key) {
            let hasEndedInGap = found.first?[4] == .text("gap")
            guard found.isEmpty || hasEndedInGap else { return }
            return try check(hold.shard) { hasEndedInGap || $0.timesMs.overlaps(hold.timesMs) }
        }
        guard let seen = query.seen else { return }
        switch query.table.name {
        case "transfers" where found.isEmpty:
            try check(seen.shard) { $0.sequences.contains(seen.sequence) }
        case "provider_payments" where found.isEmpty:
            try check(seen.shard) { $0.losses.contains(.providerPayments) }
        case "reversals" where found.isEmpty:
            let timeMs = PostingScan.timeMs(ofID: key.utf8)
            try check(seen.shard) {
                $0.losses.contains(.reversals) && timeMs <= $0.timesMs.upperBound
            }
        case "trades":
            // Only an ended trade leaves memory. A missing case or bill moves no money.
            let isDoubtful =
                found.first.flatMap { Trade(row: $0) }?.isOpen
                ?? ![.case, .bill].contains(Trade.kind(ofID: key))
            if isDoubtful { try check(seen.shard) { $0.losses.contains(.trades) } }
        default: break
        }
    }

    /// The row that tells a statement's reader of missing postings; nil if its period has no gap.
    /// Any shard can post to any wallet, so every gap counts.
    func gapRow(after: String, before: String, balanceFen: Fen) throws -> [Projection.Cell]? {
        let startMs = after.isEmpty ? 1 : PostingScan.timeMs(ofID: after.utf8)
        let open = try gaps().filter {
            TransferID.bound(atMs: $0.timesMs.lowerBound) < before
                && ($0.timesMs.upperBound >= startMs || !$0.isBalanced)
        }
        guard let period = StoreGap.period(of: open) else { return nil }
        return [
            .text(TransferID.ofGap(0, timeMs: startMs).description),
            .text(WalletCheckpoint.postingPeer), .integer(0), .text(WalletCheckpoint.postingKind),
            .text("postings may be missing \(StoreGap.text(of: period))"),
            .integer(max(startMs, period.lowerBound)), .null, .null, .integer(balanceFen),
        ]
    }
}
