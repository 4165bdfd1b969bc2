import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Decides which nodes know a pool of one slice.
///
/// A small rain or a SKU of one slice is not announced. A core that does not know it forwards
/// requests to the home shard, which holds the slice. The pool is announced only after many
/// `soldout` replies, so that other nodes can reject non-winners locally. Cores that do not hold a
/// pool of one slice forget it when it closes.
extension PoolMachine {
    private static let sweepDelayNs: UInt64 = 1_000_000_000
    private static let announceAgainNs: UInt64 = 250_000_000

    /// True if the pool is announced only once it has a sold-out certificate.
    private func staysHome(_ definition: PoolDefinition) -> Bool {
        definition.kind == .stock ? definition.liesAtHome : definition.isSmallRain
    }

    /// True if the pool is announced to every node.
    func isShared(_ treasury: Int) -> Bool {
        !staysHome(treasuries[treasury].definition)
            || treasuries[treasury].parts[0].soldOut.generation > 0
    }

    /// Counts a `soldout` reply of a pool that stays at its home.
    ///
    /// - Returns: true if the pool has had enough such replies to get a sold-out certificate.
    mutating func noteRefusal(_ pool: Int, _ log: inout ShardLog, into effects: inout EffectBuffer)
        -> Bool
    {
        guard staysHome(pools[pool].definition) else { return true }
        guard pools[pool].refusals >= configuration.smallRains.hotRefusals else {
            pools[pool].refusals += 1
            return false
        }
        // Nodes drop a certificate that overtakes the announcement, so both are sent again.
        if pools[pool].soldOut[0].stands, pools[pool].treasury >= 0,
            log.now.monotonicNs &- pools[pool].announcedNs >= Self.announceAgainNs
        {
            pools[pool].announcedNs = log.now.monotonicNs
            announce(pools[pool].treasury, log, into: &effects)
            repeatSoldOut(pools[pool].key, 0, &log, into: &effects)
        }
        return true
    }

    /// Forgets an announced pool if it is closed. One that stays at its home is kept only if a
    /// certificate follows.
    mutating func noteAnnounced(_ pool: Int, _ log: borrowing ShardLog) {
        guard isOnlyKnown(pool) else { return }
        if pools[pool].isClosed { return forget(pool) }
        if staysHome(pools[pool].definition) { scheduleSweep(log) }
    }

    /// True for a pool of one slice of which this core holds nothing but the definition.
    func isOnlyKnown(_ pool: Int) -> Bool {
        pools[pool].definition.liesAtHome && pools[pool].treasury < 0 && !pools[pool].hasSlices
    }

    mutating func scheduleSweep(_ log: borrowing ShardLog) {
        // A sweep that has begun starts over, so that it sees every pool.
        small.sweepCursor = 0
        small.sweepNs = min(small.sweepNs, log.now.monotonicNs &+ Self.sweepDelayNs)
    }

    /// Looks at some more pools, and forgets those that this core need not know.
    @inline(never)
    mutating func sweepSome() {
        let end = min(pools.places, small.sweepCursor + Archive.looksPerStep)
        for pool in small.sweepCursor..<end where !pools[pool].isFree && isOnlyKnown(pool) {
            let isCold =
                staysHome(pools[pool].definition) && pools[pool].soldOut[0].generation == 0
            if isCold || pools[pool].isClosed { forget(pool) }
        }
        small.sweepCursor = end
        if end == pools.places { small.sweepNs = .max }
    }
}
