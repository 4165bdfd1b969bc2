import EdgeMemory
import EdgeTypes

/// A reservation is held as long as its SKU says, by the node's own clock: no order ends by time
/// before its user was told it would, and none is open long after, once its node runs. An order
/// that fell due in an outage stays open for the grace after it, and no other does.
final class HoldsOracle: Oracle {
    let name = "holds"

    /// Beyond this an order that is over its time is forgotten: a wheel's turn, a slow
    /// processor's step.
    static let graceNs: UInt64 = 500_000_000

    private struct Request: Hashable {
        var pool: Int
        var user: UserID
        var request: String
    }

    /// When a reservation was first asked for.
    private var askedNs: [Request: UInt64] = [:]
    private let operators: OperatorLog
    /// The shards whose time was set back. It is never iterated.
    private var setBack: Set<ShardID> = []
    /// When an order fell due, if it was extended only afterwards. It is never iterated.
    private var fellDueMs: [OrderID: UnixMs] = [:]

    init(_ operators: OperatorLog) { self.operators = operators }

    func asked(_ world: World, _ operation: Operation) {
        guard operation.kind == .reserve else { return }
        let request = Request(
            pool: operation.pool, user: operation.user, request: operation.request)
        if askedNs[request] == nil { askedNs[request] = world.nowNs }
    }

    func answered(
        _ world: World, _ operation: Operation, _ answer: RESPAnswer, sentNs: UInt64
    ) {
        guard operation.kind == .reserve, answer.items.count == 3,
            let outcome = answer.items[0].text, answer.isReservation,
            let id = answer.items[1].text, let expiresMs = answer.items[2].integer,
            let order = OrderID(text: id)
        else { return }
        let plan = world.pools[operation.pool]
        let request = Request(
            pool: operation.pool, user: operation.user, request: operation.request)
        let sinceNs = outcome == "reserved" ? sentNs : askedNs[request] ?? 0
        let history = world.histories[operation.node]
        let times = history.timeMs(order.shard, since: sinceNs)
        let firstMs = history.firstExpiresMs(id, shown: expiresMs, since: sentNs)
        let holds = operators.values(.hold, operation.pool, since: sinceNs)
        if !holds.contains(where: { times.contains(firstMs - $0 * 1_000) }) {
            world.fail(
                name,
                "\(plan.name), user \(operation.user), order \(id): held until \(expiresMs), "
                    + "\(holds) s from \(times)")
        }
    }

    func wrote(_ world: World, _ node: Int, _ header: EntryHeader, _ entry: Entry) {
        let history = world.histories[node]
        let id: OrderID
        switch entry {
        case .record where entry.setsTimeBack:
            setBack.insert(header.shard)
            return
        case .orderExtended(let extended) where extended.requestHash == 0:
            return shortened(world, history, header, extended)
        case .orderExtended(let extended):
            if let dueMs = history.live.orders[extended.order]?.expiresMs,
                dueMs <= world.nodes[node].now.wallMs, fellDueMs[extended.order] == nil
            {
                fellDueMs[extended.order] = dueMs
            }
            return
        case .orderExpired(let order): id = order
        case .orderCancelled(let order, _): id = order
        case .orderPaid(let paid) where !paid.late: id = paid.order
        default: return
        }
        guard let order = history.live.orders[id],
            let plan = history.live.definitions[order.key.pool],
            history.number(of: order.key.pool) != nil || world.scenario.has(.saleBooks)
        else { return }
        let wallMs = world.nodes[node].now.wallMs
        if case .orderExpired = entry {
            world.probe(.expired)
            if max(wallMs, header.timeMs) < order.expiresMs {
                world.fail(
                    name,
                    "\(plan.name), order \(id.text): expired at \(wallMs), held until "
                        + "\(order.expiresMs)")
            }
        }
        guard let shownNs = world.nodes[node].clock.hasShown(order.expiresMs, until: world.nowNs)
        else { return }
        // Timers count on the monotonic clock: the wall clock's jump does not set one off.
        let jumpsMs = world.nodes[node].clock.forwardMs(since: order.reservedNs)
        var dueNs = max(
            shownNs + UInt64(jumpsMs) * 1_000_000, ranNs(world, node),
            history.servesSinceNs(header.shard))
        let outageGraceMs = world.scenario.outageGraceMs
        let backNs = max(
            ranNs(world, node), history.servesSinceNs(header.shard),
            world.unservedNs[header.shard] ?? 0)
        let hasWrongClock = world.plan.faults.contains { Self.clockFaults.contains($0.kind) }
        let downUntilNs = max(history.resumedNs(node), history.servesSinceNs(header.shard))
        if case .orderExpired = entry, !hasWrongClock, shownNs + 2 * Self.graceNs < downUntilNs,
            wallMs < order.expiresMs + outageGraceMs
        {
            world.fail(name, "order \(id.text) fell due in an outage, and got no grace")
        }
        // A node counts the grace by its wall clock, which faults may have moved either way.
        let clock = world.nodes[node].clock
        let backMs = clock.wallMs(from: backNs, to: backNs + Self.graceNs).upperBound
        if backMs >= fellDueMs[id] ?? order.expiresMs {
            guard let endNs = clock.hasShown(backMs + outageGraceMs, until: world.nowNs)
            else { return }
            dueNs = max(dueNs, endNs + UInt64(jumpsMs) * 1_000_000)
        }
        if world.nowNs > dueNs + Self.graceNs {
            world.fail(
                name,
                "\(plan.name), order \(id.text): open \((world.nowNs - dueNs) / 1_000_000) ms "
                    + "after its time")
        }
    }

    private static let clockFaults: [FaultKind] = [
        .clockForward, .clockBack, .clockDrift, .wrongClock, .wrongClockAccepted,
        .wrongClockAtStart, .wallClockDrift,
    ]

    /// Only a shard whose time was set back shortens a hold, and leaves it its whole length from now.
    private func shortened(
        _ world: World, _ history: NodeHistory, _ header: EntryHeader, _ entry: OrderExtended
    ) {
        guard let order = history.live.orders[entry.order],
            let holdMs = history.live.definitions[order.key.pool]?.holdMs
        else { return }
        let addedMs = order.extensions.filter { $0.requestHash != 0 }
            .reduce(Int64(0)) { $0 + (order.addedMs(by: $1.requestHash) ?? 0) }
        if setBack.contains(header.shard), order.state == .reserved,
            entry.expiresMs < order.expiresMs, entry.expiresMs >= header.timeMs + holdMs + addedMs
        {
            return
        }
        world.fail(
            name,
            "order \(entry.order.text): shortened from \(order.expiresMs) to \(entry.expiresMs) "
                + "at \(header.timeMs)")
    }

    /// Since when the process has run without a break.
    private func ranNs(_ world: World, _ node: Int) -> UInt64 {
        var since = world.histories[node].resumedNs(node)
        for fault in world.plan.faults
        where fault.node == node && [.pause, .suspension].contains(fault.kind)
            && fault.startNs <= world.nowNs
        {
            since = max(since, min(fault.endNs, world.nowNs))
        }
        return since
    }
}
