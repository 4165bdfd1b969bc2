import EdgeCluster
import EdgeLedger
import EdgeMemory
import EdgeTypes

/// A refusal is true: something was so, at a moment between question and answer, that the promise
/// allows to refuse for.
///
/// A user's units are in one slice of the pool: what it holds must be out. What others hold is the
/// stranded oracle's.
final class RefusalsOracle: Oracle {
    let name = "refusals"

    private let operators: OperatorLog
    /// So long a node may refuse whoever is in no filter that it has of a SKU's slice, by the
    /// fastest and the slowest clock.
    private static let doorsNs: UInt64 = 405_000_000

    init(_ operators: OperatorLog) { self.operators = operators }

    func answered(
        _ world: World, _ operation: Operation, _ answer: RESPAnswer, sentNs: UInt64
    ) {
        func fail(_ text: String) {
            world.fail(
                name,
                "\(world.pools[operation.pool].name), operation \(operation.id), "
                    + "\(operation.words.joined(separator: " ")): \(text)")
        }
        if let code = answer.errorCode {
            if !isEarned(code, world, operation, sentNs) { fail("\(answer)") }
            return
        }
        if operation.actor >= 0,
            world.pools[operation.pool].isForeign(operation.actor, world.random)
        {
            return fail("answered to a region that the pool does not have")
        }
        guard operation.kind == .grab || operation.kind == .reserve, !world.isBroken(operation.pool)
        else { return }
        if let why = untruth(world, operation, answer, sentNs) { fail("\(answer): \(why)") }
    }

    // MARK: Outcomes

    /// Why an outcome cannot be true; nil where it can.
    private func untruth(
        _ world: World, _ operation: Operation, _ answer: RESPAnswer, _ sentNs: UInt64
    ) -> String? {
        guard let outcome = answer.items.first?.text,
            !["granted", "reserved", "repeat", "ended"].contains(outcome)
        else { return nil }
        let plan = world.pools[operation.pool]
        let key = plan.key
        let history = world.histories[operation.node]
        guard
            let number = history.slice(of: operation.user, key, region: operation.region),
            let shard = history.shard(of: key, slice: number)
        else { return "there is no such slice" }
        let slices = history.slice(key, number, since: sentNs)
        let times = history.timeMs(shard, since: sentNs)
        let quantity = plan.isStock ? operation.quantity : 1
        switch outcome {
        case "soldout":
            // Other nodes go on rejecting after a sell-out that the loss has undone.
            if world.lost.has(.pool(key)) { return nil }
            // What comes back to a SKU's slice is nobody's until all doors are open again.
            let sinceNs = plan.isStock ? sentNs - min(sentNs, Self.doorsNs) : sentNs
            let since = history.slice(key, number, since: sinceNs)
            let least = since.map(\.totals.held).min() ?? 0
            return least < quantity ? nil : "slice \(number) holds \(least) all the time"
        case "limit":
            let most = history.units(key, operation.user, since: sentNs).upperBound
            let limits = operators.values(.limit, operation.pool, since: sentNs)
            return most + quantity > limits.min() ?? 0
                ? nil : "the user has at most \(most), the limit can only be \(limits)"
        case "early":
            let opens = operators.values(.opens, operation.pool, since: sentNs)
            let told = answer.items.last?.integer
            let isSo = opens.contains { $0 > times.lowerBound && (told ?? $0) == $0 }
            return isSo ? nil : "at \(times), it can only open at \(opens)"
        case "closed":
            if slices.contains(where: { $0.control.closing || $0.isOver }) { return nil }
            let closes = operators.values(.closes, operation.pool, since: sentNs)
            return closes.contains { $0 != 0 && times.upperBound >= $0 }
                ? nil : "at \(times), it can only close at \(closes)"
        case "paused":
            return slices.contains { $0.control.paused } ? nil : "it was not paused"
        case "lost":
            if slices.contains(where: \.isQuarantined) { return nil }
            // A retired rain no longer knows which slice had a text user.
            let isText = UserSpelling.name(of: operation.user, world.scenario).text != nil
            let own = history.rainSlices.filter { $0.key.pool == key }.map(\.slice)
            let mayBeLost = own.contains(where: \.isDropped) && own.contains(where: \.isQuarantined)
            return isText && mayBeLost ? nil : "nothing is out of play"
        default: return "no such outcome"
        }
    }

    // MARK: Refunds

    /// A payment buys nothing only where its order has ended, and cannot be had anew with all
    /// other lines of its cart.
    func wrote(_ world: World, _ node: Int, _ header: EntryHeader, _ entry: Entry) {
        let history = world.histories[node]
        guard case .paymentRefused(let refused) = entry,
            let order = history.live.orders[refused.order]
        else { return }
        func fail(_ text: String) {
            world.fail(
                name, "payment \(refused.payment) of order \(refused.order.text): refund: \(text)")
        }
        switch order.state {
        case .reserved: fail("it can be paid")
        case .paid, .cancelled: break
        case .expired:
            let cart = history.fold.order(refused.order)?.cart
            let lines = cart?.compactMap { history.live.orders[$0] } ?? [order]
            let user = NodeBooks.UserKey(pool: order.key.pool, user: order.user)
            let draws = world.oracles.lazy.compactMap { $0 as? DrawsOracle }.first
            let room =
                draws?.room(of: user, in: history.live)
                ?? CartWorkload.room(of: user, in: history.live) ?? .max
            if lines.reduce(0, { $0 + $1.quantity }) <= room,
                CartWorkload.fitProduct(lines, in: history.live),
                lines.allSatisfy({ isAvailable($0, history.live, world) })
            {
                fail("its units are there, and within the user's limits")
            }
        }
    }

    private func isAvailable(_ order: NodeBooks.Order, _ live: NodeBooks, _ world: World) -> Bool {
        guard let slice = live.slices[order.key], !slice.isOver,
            !(slice.control.closing && isWithheld(order, live, world))
        else { return false }
        let units = live.units[NodeBooks.UserKey(pool: order.key.pool, user: order.user)] ?? 0
        return slice.totals.held >= order.quantity
            && units + order.quantity <= Int64(slice.control.terms.limit)
    }

    /// True if the withdrawals that are still owed explain why a closing sale refunds a late payment.
    ///
    /// Under `closingWithdrawals`, they withhold only their own number of units until the last unpaid
    /// order has ended. Otherwise they withhold all units.
    private func isWithheld(_ order: NodeBooks.Order, _ live: NodeBooks, _ world: World) -> Bool {
        let pool = order.key.pool
        guard !world.lost.has(.pool(pool)), let home = live.homes[pool],
            let definition = live.definitions[pool]
        else { return live.slices[order.key]?.control.withholds == true }
        var (owed, requests) = (Int64(0), Set<UInt64>())
        for step in home.withdrawals where step.leavesPending || step.requestHash == 0 {
            if step.requestHash != 0, requests.insert(step.requestHash).inserted {
                owed += step.wanted
            }
            owed -= step.units
        }
        let slices = (0..<definition.slices).compactMap { live.slice(pool, $0)?.totals }
        guard
            definition.draw == nil, slices.contains(where: { $0.pending > 0 })
        else { return owed > 0 }
        let free = slices.reduce(home.funded) {
            $0 - $1.granted - $1.pending - $1.quarantined - $1.retired
        }
        return free - owed < order.quantity
    }

    // MARK: Errors

    private func isEarned(
        _ code: String, _ world: World, _ operation: Operation, _ sentNs: UInt64
    ) -> Bool {
        let plan = world.pools[operation.pool]
        switch code {
        case "TRYAGAIN", "UNKNOWN": return true
        case "FULL":
            let states = world.histories[operation.node].order(operation.order, since: sentNs)
            if operation.kind == .extend,
                states.contains(where: { $0.extensionCount == Limits.extensionsPerOrder })
            {
                world.probe(.extendedTooOften)
                return true
            }
            return wasFull(world, operation.node, sentNs)
        // All that could tell of it may be gone.
        case "NOORDER":
            return world.mayHaveLost(plan, order: operation.order)
                || world.lost.has(.reservation(order: operation.order))
        case "NORAIN", "NOSTOCK":
            return sentNs <= operators.createdNs(operation.pool) || world.isBroken(operation.pool)
        case "MISMATCH":
            // `OrderChangesOracle` judges these.
            if world.scenario.followsOrders, [.refund, .extend].contains(operation.kind) {
                return true
            }
            return operation.isWrongAmount || operation.reusesRequest
        case "EXISTS":
            return operation.kind == .createOther
                || (operation.retryOf != nil
                    && (canBeClosed(world, operation, sentNs) || canBeOver(world, operation, sentNs)
                        || world.isBroken(operation.pool)))
        case "BADARG":
            switch operation.kind {
            case .pause, .resume, .refill: return canBeClosed(world, operation, sentNs)
            case .withdraw:
                return world.histories[operation.node].home(plan.key, since: sentNs)
                    .contains { !$0.control.takesWithdrawals }
            case .alter:
                return canBeClosed(world, operation, sentNs)
                    || contradicts(world, operation, sentNs)
            // Together more than was paid or sold; and what cannot be a pool at all.
            case .refund, .createOther: return true
            case .grab, .claims, .reserve, .orders:
                return plan.isForeign(operation.actor, world.random)
            case .resolve:
                return world.isBroken(operation.pool) || isResolvedInVain(world, operation, sentNs)
            case .pay, .cancel, .create, .warm, .info, .close, .extend, .orderInfo: return false
            }
        default: return false
        }
    }

    /// Whether nothing may have been quarantined, or the pool was closing and only a return is
    /// taken. What was done once is not refused.
    private func isResolvedInVain(
        _ world: World, _ operation: Operation, _ sentNs: UInt64
    ) -> Bool {
        if let first = operation.retryOf, world.clients.operations[first].answer?.text == "OK" {
            return false
        }
        let isRelease = operation.words.contains("RELEASE")
        if isRelease, canBeClosed(world, operation, sentNs) { return true }
        let key = world.pools[operation.pool].key
        let history = world.histories[operation.node]
        return (0..<(history.live.definitions[key]?.slices ?? 0)).allSatisfy { slice in
            let states = history.slice(key, slice, since: sentNs)
            return states.isEmpty
                || states.contains { isRelease ? !$0.isQuarantined : $0.totals.quarantined == 0 }
        }
    }

    private func canBeClosed(_ world: World, _ operation: Operation, _ sentNs: UInt64) -> Bool {
        world.histories[operation.node].home(world.pools[operation.pool].key, since: sentNs)
            .contains(where: \.control.closing)
    }

    /// Whether the pool's closing time may have passed at its home.
    private func canBeOver(_ world: World, _ operation: Operation, _ sentNs: UInt64) -> Bool {
        let history = world.histories[operation.node]
        let home = history.placement.home(of: world.pools[operation.pool].key)
        let latestMs = history.timeMs(home, since: sentNs).upperBound
        return operators.values(.closes, operation.pool, since: sentNs)
            .contains { $0 != 0 && $0 <= latestMs }
    }

    /// Whether the pool would close before it opens.
    private func contradicts(_ world: World, _ operation: Operation, _ sentNs: UInt64) -> Bool {
        func values(_ term: OperatorLog.Term) -> [Int64] {
            if let delayMs = operation.delayMs(of: term) {
                return world.nodes.map { $0.clock.wallMs(from: sentNs, to: world.nowNs) }
                    .flatMap { [$0.lowerBound + delayMs, $0.upperBound + delayMs] }
            }
            return operation.value(of: term).map { [$0] }
                ?? operators.values(term, operation.pool, since: sentNs)
        }
        let opens = values(.opens).max() ?? 0
        return values(.closes).contains { $0 != 0 && $0 <= opens }
    }

    /// Whether its disk or its memory was full at some time since shortly before.
    private func wasFull(_ world: World, _ node: Int, _ sentNs: UInt64) -> Bool {
        world.plan.faults.contains { fault in
            (fault.kind == .diskFull || fault.kind == .memoryFull)
                && (fault.node == node || world.scenario.isCluster)
                && fault.startNs <= world.nowNs
                && fault.endNs + 2_000_000_000 >= sentNs
        }
    }
}
