import EdgeLedger
import EdgeTypes
import Wallets

/// The books of wallets. These checks read only the store, so they also cover what is older than the
/// journals. Sums wrap, so that a damaged row cannot stop the audit.
extension AuditPass {
    func checkWallets() throws {
        var checksum: Int64 = 0
        try engine.read("SELECT fen, checksum FROM wallet_transit", []) { row in
            report.transitFen &+= row.integer(0)
            checksum &+= row.integer(1) % TransitChecksum.modulus
        }
        report.hasCreditsInTransit =
            report.transitFen != 0 || checksum % TransitChecksum.modulus != 0
        try checkTransfers()
        try checkBalances()
        if !report.hasCreditsInTransit { try checkRains() }
    }

    private func checkTransfers() throws {
        try engine.read(
            "SELECT transfer, count(*), min(fen), max(fen) FROM postings GROUP BY transfer "
                + "HAVING count(*) <> 2 OR min(fen) <> -max(fen) ORDER BY transfer", []
        ) { row in
            report.add(
                .transferUnbalanced, "transfer \(row.text(0))", "postings",
                expected: "two that add up to zero",
                found: "\(row.integer(1)), from \(row.integer(2)) to \(row.integer(3)) fen")
        }
    }

    private struct Totals {
        var wallet: [UInt8] = []
        var postedFen: Fen = 0
        var balanceFen: Fen = 0
        var heldFen: Fen = 0
        var openHoldsFen: Fen = 0
    }

    private func checkBalances() throws {
        var (totals, sum) = (Totals(), report.transitFen)
        try engine.read(
            "SELECT wallet, fen, 0, 0, 0 FROM postings "
                + "UNION ALL SELECT wallet, 0, balance, held, 0 FROM wallets "
                + "UNION ALL SELECT wallet, 0, 0, 0, fen FROM holds WHERE state = 'held' ORDER BY 1",
            []
        ) { row in
            if !row.bytes(0).elementsEqual(totals.wallet) {
                check(totals)
                totals = Totals(wallet: Array(row.bytes(0)))
            }
            if row.integer(1) != 0 { report.postings += 1 }
            totals.postedFen &+= row.integer(1)
            totals.balanceFen &+= row.integer(2)
            totals.heldFen &+= row.integer(3)
            totals.openHoldsFen &+= row.integer(4)
            sum &+= row.integer(2) &+ row.integer(3)
        }
        check(totals)
        guard sum != 0 else { return }
        report.add(.moneySum, "all wallets", "sum", expected: "0 fen", found: "\(sum) fen")
    }

    private func check(_ totals: Totals) {
        guard !totals.wallet.isEmpty else { return }
        report.wallets += 1
        var name: String {
            "wallet " + String(decoding: totals.wallet, as: UTF8.self).debugDescription
        }
        if totals.balanceFen < 0, !totals.wallet.starts(with: "external:".utf8) {
            report.add(
                .walletOverdrawn, name, "balance", expected: "at least 0",
                found: "\(totals.balanceFen)")
        }
        if totals.heldFen != totals.openHoldsFen {
            report.add(
                .walletDiffers, name, "held", expected: "its open holds' \(totals.openHoldsFen)",
                found: "\(totals.heldFen)")
        }
        let ownFen = totals.balanceFen &+ totals.heldFen
        if !report.hasCreditsInTransit, ownFen != totals.postedFen {
            report.add(
                .walletDiffers, name, "balance and held",
                expected: "its postings' \(totals.postedFen)", found: "\(ownFen)")
        }
    }

    /// Once a rain is closed and its escrow is empty, its grants were paid out and the rest refunded.
    private func checkRains() throws {
        var rains: [String: [String: Fen]] = [:]
        try engine.read(
            "SELECT p.wallet, p.kind, sum(p.fen) FROM wallets w JOIN postings p ON p.wallet = w.wallet "
                + "WHERE w.wallet > 'escrow:' AND w.wallet < 'escrow;' AND w.balance = 0 "
                + "GROUP BY p.wallet, p.kind", []
        ) { row in
            let rain = String(row.text(0).dropFirst("escrow:".count))
            rains[rain, default: [:]][row.text(1)] = row.integer(2)
        }
        guard !rains.isEmpty else { return }
        try engine.read(
            "SELECT r.pool, r.amount, sum(s.granted_amount) FROM rains r "
                + "JOIN pools p ON p.family = 'rain' AND p.name = r.pool "
                + "JOIN slices s ON s.pool_key = p.`key` WHERE r.state = 'closed' "
                + "GROUP BY r.pool, r.amount, r.slices HAVING sum(s.sealed) = r.slices ORDER BY r.pool",
            []
        ) { row in
            guard let posted = rains[row.text(0)] else { return }
            let fundedFen = (posted["rain_funding"] ?? 0) &+ (posted["rain_cancelled"] ?? 0)
            // A creation that failed has left the name to a rain without money.
            guard fundedFen != 0 else { return }
            report.settledRains += 1
            let grantedFen = row.integer(2)
            let (paidFen, refundedFen) = (
                0 &- (posted["rain_payout"] ?? 0), 0 &- (posted["rain_return"] ?? 0)
            )
            if paidFen != grantedFen {
                report.add(
                    .rainMoney, "rain \(row.text(0))", "payouts",
                    expected: "its grants' \(grantedFen)",
                    found: "\(paidFen)")
            } else if paidFen &+ refundedFen != fundedFen || fundedFen != row.integer(1) {
                report.add(
                    .rainMoney, "rain \(row.text(0))", "payouts and refund",
                    expected: "its funding of \(row.integer(1))",
                    found: "\(paidFen &+ refundedFen)")
            }
        }
    }
}
