import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Carries out the steps of `SliceRetirement` that drop a pool's parts from this core's tables.
extension PoolMachine {
    /// Takes the next step towards a pool's retirement.
    ///
    /// - Returns: the number of reports that it has sent.
    mutating func retire(pool: Int, _ log: inout ShardLog, into effects: inout EffectBuffer) -> Int
    {
        guard !pools[pool].isFree, pools[pool].definition.retiresBySlice else { return 0 }
        let (key, treasury) = (pools[pool].key, pools[pool].treasury)
        if pools[pool].control.isSoldOut, !archive.isHurried(key, log.now) {
            for slice in pools[pool].localSlices
            where archive.winners.isNeeded(SliceName(pool: key, slice: slice), log.now) { return 0 }
        }
        guard pools[pool].archivedSlices.count == pools[pool].slots.count, treasury >= 0,
            treasuries.isServedHere(treasury, pools, log)
        else {
            return retirement.reportArchived(
                pool, &pools, slices, books, &messenger, log, into: &effects)
        }
        let home = placement.home(of: key)
        let local = placement.localIndex(of: home)
        guard log.shards[local].isServing, log.isLeased(home), !commands.isWaiting(for: treasury),
            !treasuries[treasury].owesTotals,
            retirement.archivedPool(key, on: home, pools, treasuries, slices, books) == pool
        else { return 0 }
        if pools[pool].recordedAt == 0 {
            retirement.record(&pools[pool], treasuries[treasury], &log, into: &effects)
        } else if archive.isStored(local, upTo: pools[pool].recordedAt) {
            let isAnnounced = isShared(treasury)
            drop(key, pools[pool].recordedAt, local, &log, into: &effects)
            guard isAnnounced else { return 0 }
            messenger.tellEveryone(
                .retirement(key, holder: .home, .forget), from: home, pools, log, into: &effects)
        }
        return 0
    }

    mutating func receive(
        _ message: RetirementMessage, _ key: PoolKey, _ address: SliceAddress,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let holder = address.holder
        switch message {
        case .archived(let state):
            guard let pool = pools.home(key) else {
                return retirement.confirmRetired(
                    key, address, retired, archive, pools, &messenger, log, into: &effects)
            }
            if holder < pools[pool].definition.slices { pools[pool].archivedSlices[holder] = state }
        case .verify(let nonce):
            guard pools.home(key) != nil else {
                return retirement.confirmRetired(
                    key, address, retired, archive, pools, &messenger, log, into: &effects)
            }
            retirement.confirmLive(
                key, address, nonce: nonce, pools, &messenger, log, into: &effects)
        case .live(let nonce):
            retirement.noteLive(SliceName(pool: key, slice: holder), nonce: nonce)
        case .drop:
            retirement.forgetVerification(SliceName(pool: key, slice: holder))
            let shard = placement.shard(of: key, at: address)
            guard shard != placement.home(of: key),
                let pool = retirement.archivedPool(
                    key, on: shard, pools, treasuries, slices, books),
                let state = retirement.archivedState(holder, of: pools[pool], slices, books)
            else { return }
            drop(key, max(1, state.sealedAt), placement.localIndex(of: shard), &log, into: &effects)
        case .forget: for pool in pools.all(key) { forget(pool) }
        }
    }

    // MARK: Requests at a core that still knows the definition

    /// Passes a request for another core's slice to the store if the home is here and has dropped
    /// the pool. The slice's core would send the request back.
    @inline(never)
    func asksAtHome(
        _ request: Request, _ payload: Payload?, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> Bool {
        guard log.isLocal(placement.home(of: request.pool)) else { return false }
        return asksAtSlice(
            request, payload, on: placement.home(of: request.pool), &log, into: &effects)
    }

    /// Passes a request to the store if the shard, which lacks its slice, may have dropped it.
    @inline(never)
    func asksAtSlice(
        _ request: Request, _ payload: Payload?, on shard: ShardID, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> Bool {
        if shard == placement.home(of: request.pool), pools.home(request.pool) != nil {
            return false
        }
        guard log.isLeased(shard) else { return false }
        return retired.ask(request, payload, on: shard, books, &log, into: &effects)
    }
}
