import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Explains a rejection to staff: it asks the rules about a user's limits, and applies nothing.
extension PoolMachine {
    /// Replies with `UserAllowances`, or with null if the pool has left memory.
    @inline(never)
    mutating func limits(
        _ request: Request, _ payload: Payload?, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        guard let pool = pools.find(request.pool) else {
            guard isElsewhere(homeOf: request.pool, log) else {
                return effects.answer(request.ticket, .null, waits: false)
            }
            return log.forward(
                request, payload, to: placement.home(of: request.pool), into: &effects)
        }
        var found = UserAllowances(regions: pools[pool].definition.regions.map(\.name))
        if let slice = pools[pool].slice(of: request, payload) {
            let shard = placement.shard(of: request.pool, slice: slice, pools)
            guard log.isLocal(shard) else {
                return log.forward(request, payload, to: shard, into: &effects)
            }
            guard log.isLeased(shard) else {
                return log.refuseUnleased(request.ticket, into: &effects)
            }
            let (local, slot) = (
                placement.localIndex(of: shard), Int(pools[pool].slots[Int(slice)])
            )
            found.items = [
                slot < 0 ? nil : ownAllowance(request, pool, local, slot),
                groupAllowance(request, pool, local),
            ].compactMap { $0 }
        }
        effects.answer(request.ticket, found.value, waits: false)
    }

    /// By the `LIMIT` of the pool, or of its product. An archived slice has forgotten its users.
    private func ownAllowance(_ request: Request, _ pool: Int, _ local: Int, _ slot: Int)
        -> UserAllowance?
    {
        guard request.family == .stock else {
            guard !slices[slot].isArchived, let latest = slices[slot].claims(of: request.user).last,
                slices[slot].isAtLimit(latest: latest)
            else { return nil }
            return UserAllowance(.limit, of: Int64(slices[slot].control.terms.limit), left: 0)
        }
        let (limit, product) = (books[local].slices[slot].limit, pools[pool].productID)
        let isArchived = books[local].isArchived(slot: slot)
        let held = Int64(books[local].unitsOfUser(slot: slot, user: request.user))
        let found = Self.firstLimit { units in
            let member = pools[pool].membership
            if product != 0,
                groups[local].verdict(
                    units: units, ofProduct: product, limit: limit, request.user, in: member)
                    == .over(.product)
            {
                return .product
            }
            return !isArchived && books[local].exceedsLimit(held + units, slot: slot) ? .limit : nil
        }
        return found.map { UserAllowance($0.limit, of: Int64(limit), left: $0.left) }
    }

    private func groupAllowance(_ request: Request, _ pool: Int, _ local: Int) -> UserAllowance? {
        let member = pools[pool].membership
        guard member.generation != 0, let group = groups[local].definition(member.key) else {
            return nil
        }
        let found = Self.firstLimit { units in
            let verdict = groups[local].verdict(
                request.family == .stock ? .reserve(units) : .grab, after: nil, of: request.user,
                in: member, home: placement.home(of: member.key))
            return if case .over(let limit) = verdict { limit } else { nil }
        }
        return found.map { UserAllowance($0.limit, of: group.value(of: $0.limit), left: $0.left) }
    }

    /// The limit that rejects the fewest units, and how many it still allows. O(log units).
    private static func firstLimit(_ rejecting: (_ units: Int64) -> UserLimit?)
        -> (limit: UserLimit, left: Int64)?
    {
        var (allowed, rejected): (Int64, Int64) = (0, Limits.unitsPerPool + 1)
        guard var limit = rejecting(rejected) else { return nil }
        while allowed + 1 < rejected {
            let middle = (allowed + rejected) / 2
            if let found = rejecting(middle) {
                (rejected, limit) = (middle, found)
            } else {
                allowed = middle
            }
        }
        return (limit, allowed)
    }
}

extension GroupDefinition {
    fileprivate func value(of limit: UserLimit) -> Int64 {
        switch limit {
        case .wins: wins ?? 0
        case .unpaid: unpaid ?? 0
        case .fen: fen ?? 0
        case .limit, .product: preconditionFailure("that limit is a pool's")
        }
    }
}
