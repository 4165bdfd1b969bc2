import CLIShared
import EdgeAdmin
import Synchronization

/// The play money of `demo --serve`: the gift catalogue, and a first balance for each viewer.
final class DemoBank: Sendable {
    /// Cheapest first. `gifts.svg` has a picture for each id.
    static let gifts: [(id: String, name: String, priceFen: Int64)] = [
        ("rose", "Rose", 100), ("tea", "Tea", 600), ("lantern", "Lantern", 1_800),
        ("rocket", "Rocket", 6_600),
    ]

    private static let welcomeFen: Int64 = 10_000
    private static let rememberedUsers = 10_000

    private let admins: [AdminClient]
    /// Saves a request at each reconnect. The request id is what prevents a second payment.
    private let welcomed = Mutex<Set<String>>([])

    /// Sets the catalogue and funds the rains' sponsor.
    init(_ cluster: DemoCluster) async throws {
        admins = cluster.nodes.map(\.client)
        for gift in Self.gifts {
            try await admins[0].retrying(
                AdminAPI.command("gift", "set").at(gift.id),
                ["price": gift.priceFen, "name": gift.name])
        }
        try await DemoSponsor.main.fund(DemoSponsor.limitFen, admins[0])
    }

    /// Gives a user their play money, once. Returns false if no node confirmed the transfer.
    @discardableResult
    func welcome(_ user: String) async -> Bool {
        if welcomed.withLock({ $0.contains(user) }) { return true }
        let transfer: CommandBody = [
            "from": DemoSponsor.main.source, "to": "user:" + user, "fen": Self.welcomeFen,
            "request": "welcome-" + user, "memo": "Play money",
        ]
        for admin in admins.shuffled() {
            let reply = try? await admin.send(
                AdminAPI.command("wallet", "transfer"), transfer, timeoutSeconds: 2)
            guard let reply, (200..<300).contains(reply.status) else { continue }
            welcomed.withLock {
                if $0.count == Self.rememberedUsers { $0.removeAll() }
                $0.insert(user)
            }
            return true
        }
        return false
    }
}
