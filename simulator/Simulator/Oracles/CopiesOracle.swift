import EdgeTypes

/// While the store is down, a node that restarts in good order gets all its shards back: at the end of
/// its turn every shard has all its copies.
enum CopiesOracle {
    /// Does nothing unless the scenario has a store's outage.
    static func watch(_ world: World) {
        for (node, turn) in world.scenario.storeOutageTurns.enumerated() {
            world.schedule(turn.upperBound - 1, .sweep { [unowned world] in check(world, node) })
        }
    }

    private static func check(_ world: World, _ node: Int) {
        guard !world.isWhole else { return }
        let short = world.arbiter.rows.count { $0?.members.count ?? 0 < world.wantedReplicas }
        world.fail(
            "copies",
            "node \(node) has restarted while the store is down, and not every shard has its "
                + "copies: \(short) have too few members", kind: .liveness)
    }
}
