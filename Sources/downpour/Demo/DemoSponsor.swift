import Audit
import CLIShared
import EdgeAdmin
import EdgeStores
import Foundation

/// A wallet that pays for rains.
struct DemoSponsor {
    let wallet: String
    /// Stands for a payment provider. All of the sponsor's money comes from it.
    let source: String

    /// Pays for every rain but the trial's.
    static let main = DemoSponsor(wallet: "merchant:demo", source: "external:demo")
    /// Safely below what an external wallet may owe. A larger rain runs without wallets.
    static let limitFen: Int64 = 1_000_000_000_000_000

    /// Where a closed rain's money is.
    struct Payout {
        /// The users' wallets in the store, and the sum of their balances.
        let wallets: Int64
        let paidFen: Int64
        /// The sponsor's balance.
        let returnedFen: Int64
    }

    /// Transfers `fen` to the sponsor, and waits for the credit, which follows the reply.
    func fund(_ fen: Int64, _ admin: AdminClient) async throws {
        try await admin.retrying(
            AdminAPI.command("wallet", "transfer"),
            ["from": source, "to": wallet, "fen": fen, "request": "sponsor"])
        let deadline = ContinuousClock.now + .seconds(30)
        while try await balance(of: wallet, admin) < fen {
            guard ContinuousClock.now < deadline else {
                Console.note("downpour demo: \(wallet) was not credited within 30 s")
                throw Exit.failed
            }
            try await Task.sleep(for: .milliseconds(10))
        }
    }

    /// Waits until a closed rain's whole amount is with the users or the sponsor.
    ///
    /// - Parameter trial: an earlier rain, whose winners are left out.
    /// - Returns: the last reading, which is short if the total stood still for a minute.
    func payout(of amountFen: Int64, _ cluster: DemoCluster, after trial: DemoTrial? = nil)
        async throws -> Payout
    {
        let store = try StoreURL(cluster.storeURL)
        var (lastFen, deadline) = (Int64(-1), ContinuousClock.now)
        while true {
            let began = ContinuousClock.now
            let returnedFen = try await balance(of: wallet, cluster.nodes[0].client)
            var users = try StoreAudit.userBalances(store: store)
            users.wallets -= trial?.grants ?? 0
            users.fen -= trial?.fen ?? 0
            let totalFen = users.fen + returnedFen
            if totalFen != lastFen { (lastFen, deadline) = (totalFen, .now + .seconds(60)) }
            if totalFen >= amountFen || ContinuousClock.now > deadline {
                return Payout(wallets: users.wallets, paidFen: users.fen, returnedFen: returnedFen)
            }
            // The sum scans every wallet, so most of the time is left to the store's writers.
            try await Task.sleep(for: max(.milliseconds(50), (ContinuousClock.now - began) * 4))
        }
    }

    private func balance(of wallet: String, _ admin: AdminClient) async throws -> Int64 {
        try await admin.retrying(AdminAPI.command("wallet", "info").at(wallet)).integer("balance")
            ?? 0
    }
}
