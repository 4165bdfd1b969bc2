import EdgeStores
public import EdgeTypes

extension StoreAudit {
    /// Returns how many users' wallets the store has, and the sum of their balances. O(wallets).
    public static func userBalances(store: StoreURL) throws -> (wallets: Int64, fen: Fen) {
        let engine = try store.openForReading(options: SQLiteOptions())
        defer { engine.close() }
        var total: (wallets: Int64, fen: Fen) = (0, 0)
        try engine.read(
            "SELECT count(*), coalesce(sum(balance), 0) FROM wallets "
                + "WHERE wallet > 'user:' AND wallet < 'user;'", []
        ) { total = ($0.integer(0), $0.integer(1)) }
        return total
    }
}
