import DownpourClient

/// Repays a wallet's debt from its balance, because the edge pays nothing out to a debtor.
struct Debts: Sendable {
    /// The latest repayment of each wallet.
    static let migration = Migration(
        30,
        [
            .table(
                "market_debt_repayments",
                """
                account_id BIGINT NOT NULL, wallet VARCHAR(64) NOT NULL, fen BIGINT NOT NULL,
                started_ms BIGINT NOT NULL, PRIMARY KEY (account_id, wallet)
                """)
        ])

    /// The edge shows a debt for a while after its repayment. Within this time a debt is taken for
    /// the same one, and its transfer is repeated under the same request id, so it is paid once.
    static let repeatMs: Int64 = 600_000
    private static let maxPolls = 50

    let platform: Platform

    /// Returns when the debt is gone, or at once if the wallet cannot pay it.
    func repay(from wallet: String, of account: Int64) async throws {
        let info = try await platform.edge.call(.walletInfo(wallet))
        guard info.debtFen > 0, info.balanceFen >= info.debtFen, !info.isFrozen else { return }
        let debtWallet = try info.reply["debt_wallet"].text()
        let (fen, startedMs) = try await platform.database.write {
            try start(info.debtFen, from: wallet, of: account, in: $0)
        }
        _ = try await platform.edge.call(
            .walletTransfer(from: wallet, to: debtWallet, fen: fen, request: "debt-\(startedMs)"))
        for _ in 0..<Self.maxPolls {
            if try await platform.edge.call(.walletInfo(wallet)).debtFen == 0 { return }
            try await Task.sleep(for: .milliseconds(100))
        }
        throw Unavailable(wallet, "it still has a debt after the repayment of \(fen) fen")
    }

    private func start(_ fen: Int64, from wallet: String, of account: Int64, in db: any Connection)
        throws -> (fen: Int64, startedMs: Int64)
    {
        try Account.lock(account, in: db)
        let nowMs = platform.clock.nowMs
        let own: SQL = "market_debt_repayments WHERE account_id = \(account) AND wallet = \(wallet)"
        if let recent = try db.row("SELECT * FROM \(own) AND started_ms > \(nowMs - Self.repeatMs)")
        {
            return (recent.integer("fen"), recent.integer("started_ms"))
        }
        try db.execute("DELETE FROM \(own)")
        try db.execute(
            """
            INSERT INTO market_debt_repayments (account_id, wallet, fen, started_ms)
            VALUES (\(account), \(wallet), \(fen), \(nowMs))
            """)
        return (fen, nowMs)
    }
}
