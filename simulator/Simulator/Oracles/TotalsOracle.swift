import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Pools

/// Each closed pool ends with one record of its totals, which agrees with the store's books.
///
/// They include the units that an operator has returned exactly if those events say so.
///
/// A loss of a pool's entries excuses that pool. In regions with the extra `win-books`, even then a
/// rain returns no more packets than are left beside those that users were told of.
final class TotalsOracle: Oracle {
    let name = "totals"

    /// A home repeats a query that a hand-over has dropped, well within this time.
    private static let gatheringNs: UInt64 = 3_000_000_000
    /// When a pool closed whose totals have not followed yet.
    private var closedNs: [PoolKey: UInt64] = [:]

    /// True while the run must go on, because some totals may still come.
    func isGathering(_ world: World) -> Bool {
        closedNs.contains { world.nowNs < $0.value + Self.gatheringNs }
    }

    /// By rain. It is never iterated.
    private var toldPackets: [PoolKey: Set<Int64>] = [:]

    func answered(_ world: World, _ operation: Operation, _ answer: RESPAnswer, sentNs: UInt64) {
        guard world.scenario.has(.winBooks), world.scenario.regions > 1 else { return }
        let key = world.pools[operation.pool].key
        if let win = Win(operation, answer) { toldPackets[key, default: []].insert(win.packet) }
    }

    func wrote(_ world: World, _ node: Int, _ header: EntryHeader, _ entry: Entry) {
        if case .record(let record) = entry, record.domain == PoolRecord.domain,
            case .settled(let totals)? = PoolRecord(record)
        {
            closedNs[.of(totals.family, totals.name)] = nil
        }
        guard case .poolClosed(let pool) = entry else { return }
        closedNs[pool] = world.nowNs
    }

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

    /// What the totals must count as returned; nil if a loss leaves that open.
    private func returned(of pool: PoolKey, _ node: SimulatedNode, _ world: World) -> Int64? {
        guard world.lost.lastNs == nil, world.lost.reportedShards.isEmpty,
            let home = world.histories[node.index].live.homes[pool]
        else { return nil }
        var units = home.returned + home.unleased
        for stored in node.store.log.shards.joined() {
            if case .record(let record) = stored.entry, case .doubted? = PoolRecord(record) {
                return nil
            }
            guard case .sliceResolved(pool, _, .retire, _, let resolved) = stored.entry else {
                continue
            }
            if let resolved, resolved.isInTotals { units += resolved.units }
        }
        return units
    }

    private func problem(
        of pool: PoolKey, _ all: [PoolTotals], _ node: SimulatedNode, _ world: World
    ) -> String? {
        // An operator's decision may return a packet that was won.
        if let totals = all.last, let told = toldPackets[pool],
            totals.granted + totals.quarantined < Int64(told.count),
            !node.store.log.shards.joined().contains(where: {
                if case .sliceResolved(pool, _, _, _, _) = $0.entry { true } else { false }
            })
        {
            return "users have won \(told.count) packets, and its totals are \(totals)"
        }
        if world.lost.has(.pool(pool)) { return nil }
        guard let totals = all.first else {
            return "it has closed without its totals"
        }
        if all.count > 1 { return "it has several totals: \(all)" }
        let funded = world.histories[node.index].live.homes[pool]?.funded
        if totals.granted + totals.returned + totals.quarantined != funded {
            return "it had \(funded ?? 0) units, and its totals are \(totals)"
        }
        if let returned = returned(of: pool, node, world), returned != totals.returned {
            return "its home and its resolutions have returned \(returned), and not \(totals)"
        }
        // A refund may put a SKU's units back afterwards.
        guard totals.family == .rain else { return nil }
        let granted = node.store.fold.slices.filter { $0.pool == pool }
            .reduce(0) { $0 + $1.books.granted }
        return totals.granted == granted ? nil : "\(granted) were granted, and not \(totals)"
    }
}
