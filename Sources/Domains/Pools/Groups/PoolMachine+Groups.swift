import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Checks users against the limits of groups, and ends the groups' periods.
extension PoolMachine {
    private static let dayMs: Int64 = 86_400_000

    /// The verdict on a grab, or on one order.
    mutating func groupVerdict(
        _ wish: GroupUse.Wish, _ user: UserID, _ pool: Int, _ local: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> GroupVerdict {
        guard pools[pool].groupGeneration != 0 else { return .allowed }
        let verdict = verdictOfTally(wish, after: nil, user, pool, local, &log, into: &effects)
        guard verdict == .allowed, pools[pool].productID != 0 else { return verdict }
        return groups[local].verdict(
            units: wish.units, ofProduct: pools[pool].productID,
            limit: pools[pool].definition.initial.limit, user, in: pools[pool].membership)
    }

    /// The verdict on a cart, and the line at fault if the limit is a product's.
    ///
    /// - Parameter pool: any of its SKUs.
    /// - Parameter old: the reserved cart whose units it takes over.
    mutating func groupVerdict(
        _ wish: GroupUse.Wish, for lines: [CartUnits], replacing old: Cart?, _ user: UserID,
        _ pool: Int, _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> (verdict: GroupVerdict, line: Int?) {
        let oldLines = old.map { books[local].units(of: $0) } ?? []
        let change = old.map { GroupUse.Change.restocked(oldLines.units { _ in true }, $0.id) }
        let verdict = verdictOfTally(wish, after: change, user, pool, local, &log, into: &effects)
        guard verdict == .allowed else { return (verdict, nil) }
        for (index, line) in lines.enumerated() where line.productID != 0 {
            func isAlike(_ other: CartUnits) -> Bool { other.productID == line.productID }
            let verdict = groups[local].verdict(
                units: lines.units(where: isAlike) - oldLines.units(where: isAlike),
                ofProduct: line.productID, limit: books[local].slices[line.slot].limit, user,
                in: pools[pool].membership)
            if verdict != .allowed { return (verdict, index) }
        }
        return (.allowed, nil)
    }

    private mutating func verdictOfTally(
        _ wish: GroupUse.Wish, after change: GroupUse.Change?, _ user: UserID, _ pool: Int,
        _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> GroupVerdict {
        let member = pools[pool].membership
        renewPeriod(of: member.key, local, &log, into: &effects)
        return groups[local].verdict(
            wish, after: change, of: user, in: member, home: placement.home(of: member.key))
    }

    /// Why the pool's group rules out a win; nil if it does not.
    @inline(__always)
    mutating func objection(
        ofGroup wish: GroupUse.Wish, _ user: UserID, _ pool: Int, _ local: Int,
        _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> Ruling? {
        switch groupVerdict(wish, user, pool, local, &log, into: &effects) {
        case .allowed: nil
        case .over: .reply(.limit, timeMs: 0)
        case .notReady: .fail(.tryAgain, PoolTexts.groupNotReady)
        case .full: .fail(.full, PoolTexts.groupFull)
        }
    }

    /// False if the order has expired, and its SKU's group does not allow its user the units of the
    /// order, or of its cart.
    mutating func mayPayLate(
        _ order: OrderID, _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> Bool {
        guard pools.hasRules, books[local].state(of: order) == .expired,
            let info = books[local].info(order),
            let (pool, _) = pools.find(info.pool, slice: info.slice),
            pools[pool].groupGeneration != 0
        else { return true }
        let lines = books[local].units(of: info.line?.cart(of: order) ?? Cart(id: order, lines: 1))
        let (verdict, _) = groupVerdict(
            .payLate(lines.units { _ in true }), for: lines, replacing: nil, info.user, pool, local,
            &log, into: &effects)
        return verdict == .allowed
    }

    /// Renews the periods that have ended on served shards. O(groups of the core).
    mutating func renewPeriods(_ log: inout ShardLog, into effects: inout EffectBuffer) {
        periodsDueMs = .max
        for local in groups.indices where log.isLocal(log.shards[local].id) {
            for key in groups[local].keys where groups[local].period(of: key) != nil {
                if log.isLeased(log.shards[local].id) {
                    renewPeriod(of: key, local, &log, into: &effects)
                } else {
                    periodsDueMs = min(periodsDueMs, log.now.wallMs + 1_000)
                }
            }
        }
    }

    /// Midnight is journaled, so that replicas need no time zones and agree on what it ends.
    private mutating func renewPeriod(
        of key: PoolKey, _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard case (let zone, var endMs)? = groups[local].period(of: key) else { return }
        let nowMs = max(log.now.wallMs, log.shards[local].timeMs)
        let hasEnded = nowMs >= endMs
        // An end is further away than any day if it is not set yet, or the time was set back.
        if hasEnded || endMs - nowMs > Self.dayMs + 3 * 3_600_000 {
            endMs = nextMidnightMs(in: zone, after: nowMs)
            commit(
                .periodSet(group: key, endMs: endMs, resets: hasEnded), local, &log, into: &effects)
        }
        periodsDueMs = min(periodsDueMs, endMs)
    }

    /// A node that lacks the zone's rules counts in UTC.
    private func nextMidnightMs(in zone: String, after nowMs: UnixMs) -> UnixMs {
        let offset = configuration.zoneOffsetSeconds
        func localDay(_ timeMs: UnixMs) -> Int64 {
            (timeMs + Int64(offset(zone, timeMs) ?? 0) * 1_000) / Self.dayMs
        }
        // The zone's offset may change before midnight, so search for the first second of a later day.
        let today = localDay(nowMs)
        var (low, high) = (nowMs / 1_000 + 1, (nowMs + Self.dayMs) / 1_000 + 3 * 3_600)
        while low < high {
            let middle = (low + high) / 2
            if localDay(middle * 1_000) > today { high = middle } else { low = middle + 1 }
        }
        return low * 1_000
    }
}
