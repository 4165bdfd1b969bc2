import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Validates the contents of an entry or a snapshot, before they are compared with the state.
///
/// The checksums have already passed, so data that fails here was written by a defective program or
/// edited by hand. These checks make a restart fail with a reason, instead of trapping or producing
/// books that do not balance.
enum EntryRules {
    /// Returns the reason why the pool is invalid, or nil if it is valid.
    static func problem(
        _ definition: PoolDefinition, _ control: PoolControl
    ) -> String? {
        if definition.name.isEmpty { return "a pool without a name" }
        if let problem = PoolRules.problem(definition, hasReplicas: true) { return problem }
        return problem(control, definition.kind)
    }

    static func problem(_ control: PoolControl, _ kind: PoolKind) -> String? {
        guard control.version >= 1, control.version < .max else { return "an impossible version" }
        guard control.terms.opensMs <= EntryHeader.latestMs,
            control.terms.closesMs <= EntryHeader.latestMs
        else {
            return "an impossible time"
        }
        guard control.offer == nil || kind == .stock else { return "a rain with a price" }
        guard !control.isSoldOut || (kind != .stock && control.closing) else {
            return "a pool that cannot have closed by itself"
        }
        guard kind == .stock || !(control.drains || control.withholds),
            control.closing || !control.drains, control.drains || !control.givesBack
        else { return "an impossible stage of a sale" }
        return PoolRules.problem(control.terms, kind)?.text
    }

    /// True if every range, and their total, fits in the pool. Stock ranges are only amounts, so
    /// their bound is `Limits.unitsPerPool`.
    static func isSound(_ ranges: [UnitRange], _ definition: PoolDefinition) -> Bool {
        let most = definition.kind == .stock ? Limits.unitsPerPool : definition.units
        var sum: Int64 = 0
        for range in ranges {
            guard range.start >= 0, range.count >= 0, range.count <= most,
                range.start <= most - range.count
            else { return false }
            sum += range.count
            guard sum <= most else { return false }
        }
        return true
    }
}

extension PoolMachine {
    /// Returns the reason why an entry of `shard` cannot open the slice, or nil if it can.
    func openingProblem(
        _ definition: PoolDefinition, _ key: PoolKey, _ slice: UInt32, _ control: PoolControl,
        _ shard: ShardID
    ) -> String? {
        if let problem = EntryRules.problem(definition, control) { return problem }
        guard slice < definition.slices,
            placement.shard(of: definition, slice: slice) == shard
        else {
            return "a slice of another shard"
        }
        if pools.find(key, slice: slice) != nil {
            return "a slice is opened twice"
        }
        guard definition.kind == .stock else { return nil }
        let local = placement.localIndex(of: shard)
        guard case .take = books[local].decideOpen(definition, slice: slice) else {
            return "a SKU that its shard does not take"
        }
        return nil
    }

    /// Returns the reason why the treasury cannot be created on `shard`, or nil if it can.
    func treasuryProblem(
        _ definition: PoolDefinition, _ key: PoolKey, _ control: PoolControl, seat: UInt32 = 0,
        _ shard: ShardID
    ) -> String? {
        if let problem = EntryRules.problem(definition, control) { return problem }
        guard seat == 0 || definition.has(branch: seat),
            placement.shard(of: key, slice: seat, layout: definition.layout) == shard
        else { return "a treasury of another shard" }
        return pools.treasury(key, seat: seat) == nil
            ? nil : "a pool created twice"
    }
}
