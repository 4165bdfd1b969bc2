import EdgeCluster
import EdgeDomain
import EdgeMemory
public import EdgeTypes
import EdgeWire

/// Shards whose log is known to lack entries: they are fenced, extended from the store, and opened
/// with their pools quarantined.
extension EdgeNode {
    /// Stops serving a shard until `lostEntries` or a restart. Its requests get `TRYAGAIN`.
    public mutating func fence(_ shard: ShardID, into effects: inout EffectBuffer) {
        guard let local = local(shard) else { return }
        shards[local].isFenced = true
        guard shards[local].isServing else { return }
        if replicas == nil { rest(local, into: &effects) } else { stop(local, into: &effects) }
    }

    /// Whether the shard is fenced on this core. Such a shard gets no new member and no other primary,
    /// either of which would continue the short log without the fence.
    func isFenced(_ shard: ShardID) -> Bool { local(shard).map { shards[$0].isFenced } ?? false }

    /// Appends the store's entries to the log of a shard that is not served. Stops at the first
    /// entry that does not follow; the caller sees that in `sequence(of:)`.
    mutating func restore(
        _ shard: ShardID, _ entries: [StoredEntry], into effects: inout EffectBuffer
    ) {
        guard let local = local(shard), !shards[local].isServing,
            replicas?.shards[local].wasSentNothing ?? true
        else { return }
        for stored in entries {
            if case .claim(let claim) = stored.entry { unpack(claim.pool) }
            guard stored.header.shard == shard, let entry = completed(stored.entry, on: shard)
            else { return }
            var header = stored.header
            if case .claim = entry { header.epoch = max(header.epoch, shards[local].epoch) }
            do { try replay(entry, header) } catch { return }
            JournalCodec.encode(entry, header: header, into: &effects.journal)
            counters.entries &+= 1
        }
        effects.asksForDurability = true
    }

    /// Fills in what a claim's row does not hold. Its slice is the one whose next packet it got.
    private func completed(_ entry: Entry, on shard: ShardID) -> Entry? {
        guard case .claim(var claim) = entry else { return entry }
        guard let known = pools.find(claim.pool) else { return nil }
        for slice in 0..<pools[known].definition.slices
        where placement.shard(of: claim.pool, slice: slice) == shard {
            guard let (pool, slot) = pools.find(claim.pool, slice: slice),
                pools[pool].definition.kind != .stock, slices[slot].accepts(packet: claim.packet)
            else { continue }
            claim.slice = slice
            if let text = claim.userText { claim.user = pools[pool].userKey.number(of: text) }
            return .claim(claim)
        }
        return nil
    }

    /// An operator has accepted that the shard's log lacks entries: all its pools are quarantined
    /// when it is served next. Without replicas, a fenced shard is served at once.
    mutating func lostEntries(_ shard: ShardID, now: Instant, into effects: inout EffectBuffer) {
        guard let local = local(shard), !shards[local].isServing else { return }
        shards[local].hasLostEntries = true
        guard replicas == nil, shards[local].isFenced else { return }
        shards[local].isFenced = false
        shards[local].isServing = true
        shards[local].leaseUntilNs = .max
        owners[Int(shard)] = UInt16(configuration.node)
        reveal(local)
        awaitEarlierDoors(local)
        takeUp(local, .everything, now: now, into: &effects)
    }

    /// The names of the pools that have a slice on a local shard, sorted. Closed rains are left out;
    /// the orders of a closed SKU may still change. O(slices of the core).
    public func poolNames(on shard: ShardID) -> [String] {
        guard let local = local(shard) else { return [] }
        var names: [String] = []
        for slot in 0..<slices.count where slices[slot].localShard == local {
            let pool = slices[slot].poolIndex
            if !pools[pool].isClosed { names.append(pools[pool].definition.name.description) }
        }
        for place in small.packed.sorted[local] where !small.packed.items[Int(place)].isClosed {
            names.append(String(decoding: small.packed.items[Int(place)].name, as: UTF8.self))
        }
        for slot in 0..<books[local].sliceCount {
            guard let pool = pool(ofStock: slot, local) else { continue }
            names.append(pools[pool].definition.name.description)
        }
        return Set(names).sorted()
    }
}
