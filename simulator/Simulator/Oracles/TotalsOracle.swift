import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Pools

/// Each closed pool ends with one record of its totals, which agrees with the store's books.
///
/// A pool that closes during an upgrade may have none. A loss of a pool's entries excuses that pool.
final class TotalsOracle: Oracle {
    let name = "totals"

    func ended(_ world: World) {
        guard !world.lost.has(.storedEntry) else { return }
        for node in world.scenario.isCluster ? [world.nodes[0]] : world.nodes {
            let history = world.histories[node.index]
            if history.isGone || history.isShippingStopped { continue }
            var closed: [PoolKey] = []
            var recorded: [PoolKey: [PoolTotals]] = [:]
            for stored in node.store.log.shards.joined() {
                if case .poolClosed(let pool) = stored.entry { closed.append(pool) }
                guard case .record(let record) = stored.entry, record.domain == PoolRecord.domain,
                    case .settled(let totals)? = PoolRecord(record)
                else { continue }
                recorded[.of(totals.family, totals.name), default: []].append(totals)
            }
            for pool in closed {
                guard let problem = problem(of: pool, recorded[pool] ?? [], node, world) else {
                    continue
                }
                world.fail(name, "\(node.store.fold.name(pool)): \(problem)")
            }
        }
    }

    private func problem(
        of pool: PoolKey, _ all: [PoolTotals], _ node: SimulatedNode, _ world: World
    ) -> String? {
        if world.lost.has(.pool(pool)) { return nil }
        guard let totals = all.first else {
            return world.scenario.isUpgraded ? nil : "it has closed without its totals"
        }
        if all.count > 1 { return "it has several totals: \(all)" }
        let funded = world.histories[node.index].live.homes[pool]?.funded
        if totals.granted + totals.returned + totals.quarantined != funded {
            return "it had \(funded ?? 0) units, and its totals are \(totals)"
        }
        // A refund may put a SKU's units back afterwards.
        guard totals.family == .rain else { return nil }
        let granted = node.store.fold.slices.filter { $0.pool == pool }
            .reduce(0) { $0 + $1.books.granted }
        return totals.granted == granted ? nil : "\(granted) were granted, and not \(totals)"
    }
}
