import EdgeCluster
import EdgeTypes
import Wallets

/// The wallets of a shard that waits for a disk or an operator reply `TRYAGAIN`.
///
/// The clients of wallets may not use such a shard at all, so this oracle sends requests of its own.
final class WaitingWallets {
    /// The shards for which a request is under way.
    private var asked: Set<ShardID> = []

    /// A shard waits on a node.
    func ask(_ world: World, _ node: SimulatedNode, _ shard: ShardID) {
        // A node still lists the shard for a moment after another member has opened it.
        guard world.scenario.hasWallets, let driver = world.domains,
            let row = node.replicas?.agent.rows[Int(shard)],
            row.members.contains(where: { $0.node == UInt64(node.index) }),
            asked.insert(shard).inserted
        else { return }
        let boot = node.boot
        let wallet = Self.wallet(on: shard, of: world.scenario.shards)
        driver.send(DomainCall(["wallet.info", wallet], world), timeoutMs: 300, watcher: nil) {
            [unowned self, unowned world, unowned node] result in
            driver.after(ms: 200) { [unowned self] in asked.remove(shard) }
            guard node.boot == boot, node.waitingShards.contains(shard),
                world.arbiter.rows[Int(shard)] == row
            else { return }
            switch result {
            case .error(.tryAgain, _): world.probe(.walletWaited)
            // A link or a node has failed on the way.
            case nil, .error(.unknown, _): break
            case let reply?:
                world.fail("short logs", "shard \(shard) waits, but \(wallet) replies \(reply)")
            }
        }
    }

    private static func wallet(on shard: ShardID, of shards: Int) -> String {
        var number = 1_000
        while WalletName("user:\(number)")?.shard(of: shards) != shard { number += 1 }
        return "user:\(number)"
    }
}
