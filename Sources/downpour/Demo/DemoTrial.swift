import Audit
import CLILoad
import CLIShared
import EdgeAdmin
import EdgeLedger
import EdgeReconciler
import EdgeStores
import EdgeTypes
import Foundation
import Pools
import StoreQueries

/// A short rain before the demo's own, which measures how many packets a second the cluster can
/// grant, pay into wallets and store on this machine.
///
/// It has a pool, wallets and users of its own. They stay in the store and are audited with the rest.
struct DemoTrial {
    let grants: Int64
    let fen: Int64
    /// From the first grab until the store had every claim and every winner's wallet.
    let seconds: Double
    /// What an audit compared right after the trial.
    private let audited: AuditReport

    private static let rain = "demo-trial"
    static let sponsor = DemoSponsor(
        wallet: "merchant:demo-trial", source: "external:demo-trial")
    /// Above the ids of the largest crowd.
    private static let firstUser = 100_000_000
    /// A grab costs its time once more in each audit, so a fast machine stops at the upper bound.
    private static let grabs = 1_000...60_000
    /// Grabs are sent for half a second at most. The store needs several times as long.
    private static let bounds = LoadDriver.Bounds(
        sendsForNs: 500_000_000, patienceNs: 60_000_000_000, spins: false)

    /// Grants a second.
    var peak: Int64 { Int64(Double(grants) / seconds) }

    /// Runs the trial, and returns when the cluster has no work left from it.
    ///
    /// - Parameter users: the size of the demo's crowd. A small crowd gets a small trial.
    static func run(on cluster: DemoCluster, users: Int, redis: String?) async throws -> DemoTrial {
        // The nodes serve before they have created the store's tables.
        try await waitUntilStored(0, StoreURL(cluster.storeURL))
        let admin = cluster.nodes[0].client
        let count = min(max(users, grabs.lowerBound), grabs.upperBound)
        // More packets than users, so that no slice runs out.
        let packets = Int64(4 * count)
        let amountFen = packets * 100
        try await sponsor.fund(amountFen, admin)
        try await cluster.createRain(rain, packets: packets, amountFen: amountFen, from: sponsor)
        let (start, wins) = try grab(count, on: cluster)
        let grants = Int64(wins.count)
        try await admin.retrying(AdminAPI.pool(.rainClose).at(rain))
        try await waitUntilStored(grants, StoreURL(cluster.storeURL))
        let seconds = (ContinuousClock.now - start) / .seconds(1)
        _ = try await sponsor.payout(of: amountFen, cluster)
        _ = try await cluster.drain(rain: rain, claims: grants)
        return DemoTrial(
            grants: grants, fen: wins.reduce(0, +), seconds: seconds,
            audited: try cluster.audit(redis: redis))
    }

    /// Sends up to `count` grabs, each as soon as the nodes have room for it.
    ///
    /// - Returns: when the first was sent, and the fen of each packet that was won.
    private static func grab(
        _ count: Int, on cluster: DemoCluster
    ) throws -> (start: ContinuousClock.Instant, wins: [Int64]) {
        // Distinct ids in a scattered order, as a crowd's are: the store's indexes cost more then.
        let users = (0..<count).map { (place: Int) in UserID(firstUser + place * 7_919 % 1_000_003)
        }
        let commands = users.map { "RAIN.GRAB \(rain) \($0)" }
        let driver = try LoadDriver(routingTo: cluster.respAddresses, count: cluster.connections)
        let start = ContinuousClock.now
        let replies = driver.send(commands, users: users, bounds: bounds).prefix(driver.sent)
        let wins = replies.compactMap { reply in
            reply?.outcome == .granted || reply?.outcome == .repeat ? reply?.fen : nil
        }
        if let failed = replies.firstIndex(where: { $0?.outcome == nil }) {
            let reply = replies[failed]?.text ?? "no reply"
            Console.note("downpour demo: a grab of the trial got \(reply); --rate skips the trial")
            throw Exit.failed
        }
        return (start, wins)
    }

    private static func waitUntilStored(_ grants: Int64, _ store: StoreURL) async throws {
        let deadline = ContinuousClock.now + .seconds(120)
        while try !isStored(grants, store) {
            guard ContinuousClock.now < deadline else {
                Console.note("downpour demo: the store did not catch up within two minutes")
                throw Exit.failed
            }
            try await Task.sleep(for: .milliseconds(50))
        }
    }

    private static func isStored(_ grants: Int64, _ store: StoreURL) throws -> Bool {
        do {
            return try StoreAudit.userBalances(store: store).wallets >= grants
                && StoreHistory(store).claimsByShard(ofPool: rain).reduce(0, { $0 + $1.claims })
                    >= grants
        } catch StoreError.olderSchema {
            return false
        }
    }

    /// Takes the trial's part out of an audit's counts. Every finding stays, the trial's too.
    func subtracted(from report: AuditReport) -> AuditReport {
        var report = report
        // The demo's checks read these, so they come from what the trial's users were told.
        report.claims -= grants
        report.claimsFen -= fen
        report.settledRains -= 1
        let counts: [WritableKeyPath<AuditReport, Int64>] = [
            \.pools, \.slices, \.wallets, \.postings, \.projectedRows, \.entries, \.mirroredPools,
            \.mirroredSlices,
        ]
        for count in counts { report[keyPath: count] -= audited[keyPath: count] }
        return report
    }
}
