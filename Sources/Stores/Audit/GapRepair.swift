import Checkpoints
import EdgeLedger
import EdgeMachine
import EdgeReconciler
import EdgeStores
import EdgeTypes
import StoreRetention
import Wallets

/// Lets a restored store go on without entries that no journal has. All calls block.
///
/// `accept` moves one shard over its gap. Once all shards write again, `balance` makes the wallets'
/// postings add up. Each is one transaction, so an interrupted repair can be run again.
package struct GapRepair {
    /// The table `wallet_transit`, which changes whenever money leaves or reaches a shard.
    package struct Transit: Equatable {
        fileprivate var rows: [[Int64]] = []

        /// The money between shards. It stays other than 0 after a loss that was not repaired.
        package var fen: Fen { rows.reduce(0) { $0 &+ $1[1] } }
        fileprivate var checksum: Int64 { rows.reduce(0) { $0 &+ $1[2] } }
    }

    private let writer: CheckpointWriter
    private let shards: Int
    private var engine: any SQLEngine { writer.engine }

    package init(_ store: StoreURL, shards: Int) throws {
        writer = try CheckpointWriter(store)
        self.shards = shards
    }

    /// - Parameter snapshot: committed, and as of the end of `range`. It becomes the shard's
    ///   checkpoint, so that a lost shard can still be rebuilt from the store.
    /// - Returns: the gap, and how many orders changed in it.
    package func accept(
        _ range: ShardRange, snapshot: UnsafeRawBufferPointer, at header: EntryHeader,
        _ pools: PoolCheckpoint, _ wallets: WalletCheckpoint
    ) throws -> (gap: StoreGap, orders: Int) {
        precondition(header.shard == range.shard)
        precondition(header.sequence == range.to.sequence)
        var (rows, orders) = (GapWriter(range, pools, wallets, engine), 0)
        let draft = try writer.draft(snapshot, at: header, nowMs: header.timeMs)
        try writer.commit(draft) { orders = try rows.write(shards: shards) }
        return (rows.gap, orders)
    }

    // MARK: The wallets' books

    package func unbalancedGaps() throws -> [StoreGap] {
        try StoredGaps.read(engine).filter { !$0.isBalanced }
    }

    package func transit() throws -> Transit {
        var found = Transit()
        try engine.read("SELECT shard, fen, checksum FROM wallet_transit ORDER BY shard", []) {
            found.rows.append([$0.integer(0), $0.integer(1), $0.integer(2)])
        }
        return found
    }

    /// Gives each wallet one posting for the sum of those that it lacks, and starts the audit of
    /// credits again from here. It moves no money.
    ///
    /// - Parameter quiet: a state in which no credit was on its way.
    /// - Returns: the number of those wallets; nil if the store has left that state.
    package func balance(at quiet: Transit) throws -> Int? {
        var summary = TransitSummary(shards: shards)
        var missing: [(wallet: String, fen: Fen)] = []
        let gaps: [StoreGap] = try engine.transaction(.snapshot) {
            guard try transit() == quiet else { return [] }
            let marks = try LedgerReader(engine: engine).watermarks()
            for shard in marks.shards { summary.positions[shard] = marks[shard].sequence }
            try WalletSums(engine: engine, closing: Closing.verified(engine)).run { name, sum in
                let fen = sum.stored.balanceFen &+ sum.stored.heldFen &- sum.stored.postedFen
                let wallet = String(decoding: name, as: UTF8.self)
                if fen != 0, wallet != WalletCheckpoint.postingPeer {
                    missing.append((wallet, fen))
                }
            }
            return try unbalancedGaps()
        }
        guard let period = StoreGap.period(of: gaps) else { return nil }
        let header = EntryHeader(shard: StoredCheckpoint.transit, epoch: 0, sequence: 0, timeMs: 0)
        let draft = try summary.bytes.withUnsafeBytes {
            try writer.draft($0, at: header, nowMs: period.upperBound)
        }
        let isBalanced = try writer.publish(draft) { _ in
            guard try unbalancedGaps() == gaps else { return false }
            try post(missing, for: period)
            if let shard = quiet.rows.first?[0] {
                let change = [shard, 0, 0 &- quiet.checksum].map(Projection.Cell.integer)
                try ProjectedTables.write([change], into: "wallet_transit", engine)
            }
            for gap in gaps {
                try engine.queue("UPDATE gaps SET balanced = 1 WHERE id = ?", [.integer(gap.id)])
            }
            return true
        }
        return isBalanced ? missing.count : nil
    }

    private func post(_ missing: [(wallet: String, fen: Fen)], for period: ClosedRange<UnixMs>)
        throws
    {
        let timeMs = max(period.upperBound, try Closing.lock(engine)?.horizonMs ?? 0)
        try Closing.void(afterMs: timeMs, engine)
        let peer = Projection.Cell.text(WalletCheckpoint.postingPeer)
        let rest: [Projection.Cell] = [
            .text(WalletCheckpoint.postingKind),
            .text("the sum of the postings that are missing \(StoreGap.text(of: period))"),
            .integer(timeMs),
        ]
        var rows: [[Projection.Cell]] = []
        for (index, (wallet, fen)) in missing.enumerated() {
            let id = Projection.Cell.text(TransferID.ofGap(index + 1, timeMs: timeMs).description)
            rows.append([.text(wallet), id, peer, .integer(fen)] + rest)
            rows.append([peer, id, .text(wallet), .integer(0 &- fen)] + rest)
        }
        try ProjectedTables.write(rows, into: "postings", engine)
    }
}
