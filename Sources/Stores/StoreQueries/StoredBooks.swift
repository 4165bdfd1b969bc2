import Checkpoints
import EdgeLedger
import EdgeMachine
import EdgeStores
import EdgeTypes
import StoreRetention
import Wallets

/// The store as a repair of the wallets' books reads it.
public struct StoredBooks: RepairStore {
    let engine: any SQLEngine
    let log: StoredLog
    var gaps: [StoreGap] = []

    /// Makes the plan for a cut, in one transaction that changes nothing. Blocks.
    ///
    /// - Throws: `RepairError`, `StoreError`.
    public static func plan(_ cut: BooksCut, store: StoreURL) throws -> RepairPlan {
        let engine = try store.openForReading()
        // It closes the connection, which must outlast the transaction.
        var log: StoredLog?
        defer { withExtendedLifetime(log) {} }
        return try engine.transaction(.snapshot) {
            let opened = try StoredLog(owning: engine)
            log = opened
            let gaps = try StoredGaps.read(engine)
            guard gaps.allSatisfy(\.isBalanced) else {
                throw RepairError("a gap lacks its postings; run `downpour store feed` again")
            }
            return try RepairPlan(cut, StoredBooks(engine: engine, log: opened, gaps: gaps))
        }
    }

    public func start(of shard: ShardID) -> UInt64 {
        max(log.start(of: shard), gaps.last { $0.shard == shard }?.sequences.upperBound ?? 0)
    }

    public func end(of shard: ShardID) -> UInt64 { log.ends[shard].sequence }

    public func read(_ shard: ShardID, after sequence: UInt64, limit: Int) throws -> [StoredEntry] {
        try log.read(shard, after: sequence, limit: limit)
    }

    /// O(wallets + the postings since the last closing).
    public func differingWallets() throws -> [WalletName: StoredWallet] {
        var found: [WalletName: StoredWallet] = [:]
        try WalletSums(engine: engine, closing: Closing.verified(engine)).run { name, sum in
            guard let wallet = name.withUnsafeBytes({ WalletName($0) }), !sum.stored.addsUp(wallet)
            else { return }
            found[wallet] = sum.stored
        }
        return found
    }

    public func balance(of wallet: WalletName) throws -> Fen {
        var fen: Fen = 0
        try engine.read("SELECT balance FROM wallets WHERE wallet = ?", [.text(wallet.description)])
        {
            fen = $0.integer(0)
        }
        return fen
    }

    public func lastingHolds() throws -> [WalletName: UnixMs] {
        var found: [WalletName: UnixMs] = [:]
        try engine.read(
            "SELECT wallet, created_at FROM holds" + engine.using(index: "holds_by_state")
                + " WHERE state = 'held' AND expires_at IS NULL", []
        ) { row in
            guard let wallet = WalletName(row.text(0)) else { return }
            found[wallet] = min(found[wallet] ?? .max, row.integer(1))
        }
        return found
    }

    public func rows(_ query: RowQuery) throws -> [[Projection.Cell]] {
        try ProjectedTables.read(query, from: engine)
    }

    public func fundings(of escrow: WalletName) throws -> [WalletName: Fen] {
        var found: [WalletName: Fen] = [:]
        try engine.read(
            "SELECT peer, fen FROM postings WHERE wallet = ? AND kind = 'rain_funding'",
            [.text(escrow.description)]
        ) { row in
            if let funder = WalletName(row.text(0)) { found[funder, default: 0] += row.integer(1) }
        }
        return found
    }
}
