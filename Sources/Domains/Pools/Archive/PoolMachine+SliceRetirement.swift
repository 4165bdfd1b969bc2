import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// How SKUs, and rains of several slices, retire.
///
/// Each archived slice reports to the home again and again. When all have reported, the home records
/// the pool and drops its own parts. Once the store has that entry too, the home replies to further
/// reports with `drop`. Only the entries are durable, so a new primary on either side needs no state.
///
/// A delayed `open` must not bring a dropped slice back, since a delayed allotment could follow. A
/// shard whose filter has the pool therefore opens it only after the home has said that it is live.
extension PoolMachine {
    /// The pause between reports grows by a step each time, up to a minute.
    private static let reportStepNs: UInt64 = 500_000_000
    private static let mostReportSteps: UInt64 = 120

    /// Takes the next step towards a pool's retirement.
    ///
    /// - Returns: the number of reports that it has sent.
    mutating func retire(pool: Int, _ log: inout ShardLog, into effects: inout EffectBuffer) -> Int
    {
        guard !pools[pool].isFree, pools[pool].definition.retiresBySlice else { return 0 }
        let (key, treasury) = (pools[pool].key, pools[pool].treasury)
        guard pools[pool].archivedSlices.count == pools[pool].slots.count, treasury >= 0,
            treasuries.isServedHere(treasury, pools, log)
        else { return reportArchived(pool, log, into: &effects) }
        let home = placement.home(of: key)
        let local = placement.localIndex(of: home)
        guard log.shards[local].isServing, log.isLeased(home), !commands.isWaiting(for: treasury),
            archivedPool(key, on: home) == pool
        else { return 0 }
        if pools[pool].recordedAt == 0 {
            var record = RetiredPool(treasuries[treasury])
            record.slices = pools[pool].archivedSlices.sorted { $0.key < $1.key }.map(\.value)
            let steps = record.steps
            guard steps.count == 1 || log.spoken >= ProtocolVersion.layouts else { return 0 }
            for step in steps {
                pools[pool].recordedAt =
                    log.append(.retirement(key, step), to: home, into: &effects).sequence
            }
        } else if archive.isStored(local, upTo: pools[pool].recordedAt) {
            let isAnnounced = isShared(treasury)
            drop(key, pools[pool].recordedAt, local, &log, into: &effects)
            guard isAnnounced else { return 0 }
            messenger.tellEveryone(
                .retirement(key, holder: .home, .forget), from: home, pools, log, into: &effects)
        }
        return 0
    }

    private mutating func reportArchived(
        _ pool: Int, _ log: borrowing ShardLog, into effects: inout EffectBuffer
    ) -> Int {
        guard log.now.monotonicNs >= pools[pool].reportDueNs else { return 0 }
        var count = 0
        for slice in pools[pool].localSlices {
            guard let state = archivedState(pool, slice) else { continue }
            let address = SliceAddress(slice, layout: pools[pool].layout)
            send(.archived(state), pools[pool].key, address, log, into: &effects)
            count += 1
        }
        guard count > 0 else { return 0 }
        pools[pool].reports = min(pools[pool].reports + 1, Self.mostReportSteps)
        pools[pool].reportDueNs = log.now.monotonicNs &+ pools[pool].reports * Self.reportStepNs
        return count
    }

    /// The final state of a slice; nil unless this core holds it and it is archived.
    private func archivedState(_ pool: Int, _ slice: UInt32) -> RetiredSlice? {
        guard let slot = pools[pool].held(slice) else { return nil }
        var state = RetiredSlice(shard: pools[pool].shard(ofSlice: slice, placement))
        if pools[pool].definition.kind == .stock {
            let local = placement.localIndex(of: state.shard)
            guard books[local].isArchived(slot: slot) else { return nil }
            state.sealedAt = books[local].touchedAt(slot: slot)
            state.isLost = books[local].isQuarantined(slot: slot)
            let totals = books[local].totals(slot: slot)
            (state.granted, state.retired) = (totals.granted, totals.retired)
            return state
        }
        guard slices[slot].isArchived else { return nil }
        state.openedAt = slices[slot].openedAt
        state.sealedAt = slices[slot].sealedAt
        state.isLost = slices[slot].isQuarantined
        state.granted = slices[slot].books.granted
        state.grantedFen = slices[slot].books.grantedFen
        state.retired = slices[slot].books.retired
        return state
    }

    /// The pool of this name that has slices on the shard, if those are archived and its treasuries
    /// there are closed.
    func archivedPool(_ key: PoolKey, on shard: ShardID) -> Int? {
        for pool in pools.all(key) where pools[pool].definition.retiresBySlice {
            let own = (0..<pools[pool].definition.slices).filter {
                pools[pool].shard(ofSlice: $0, placement) == shard && pools[pool].held($0) != nil
            }
            guard !own.isEmpty, own.allSatisfy({ archivedState(pool, $0) != nil }),
                pools[pool].treasuries.allSatisfy({
                    treasuries.shard(of: $0) != shard || treasuries[$0].isClosed
                })
            else { continue }
            return pool
        }
        return nil
    }

    mutating func applyDrop(
        pool: Int, _ recordedAt: UInt64, _ header: EntryHeader, _ log: inout ShardLog
    ) {
        let (key, local) = (pools[pool].key, placement.localIndex(of: header.shard))
        if placement.home(of: key) == header.shard {
            if pools[pool].definition.slices > 1 {
                retired.shards[local].droppedAt = header.sequence
            }
            if pools[pool].definition.kind == .stock {
                log.counters.retiredSales &+= 1
            } else {
                log.counters.retiredRains &+= 1
            }
        }
        retired.shards[local].others.insert(key, recordedAt: recordedAt)
        removeParts(pool, on: header.shard)
    }

    /// True if a local shard lacks a slice, and may have dropped it.
    func isDropped(_ key: PoolKey, slice: UInt32, _ local: Int) -> Bool {
        pools.find(key, slice: slice) == nil && retired.shards[local].others.mayContain(key)
    }

    // MARK: Messages

    private mutating func send(
        _ message: RetirementMessage, _ key: PoolKey, _ address: SliceAddress,
        _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) {
        let frame = ShardMessage.retirement(key, holder: address, message)
        guard let shard = messenger.shard(of: frame, pools) else {
            preconditionFailure("a broadcast")
        }
        messenger.send(frame, to: shard, pools, log, into: &effects)
    }

    mutating func receive(
        _ message: RetirementMessage, _ key: PoolKey, _ address: SliceAddress,
        _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let holder = address.holder
        let name = SliceName(pool: key, slice: holder)
        switch message {
        case .archived(let state):
            guard let pool = pools.home(key) else {
                return confirmRetired(key, address, log, into: &effects)
            }
            if holder < pools[pool].definition.slices { pools[pool].archivedSlices[holder] = state }
        case .verify(let nonce):
            guard pools.home(key) != nil else {
                return confirmRetired(key, address, log, into: &effects)
            }
            if isLive(key, log) { send(.live(nonce: nonce), key, address, log, into: &effects) }
        case .live(let nonce):
            if retired.verifications[name]?.nonce == nonce {
                retired.verifications[name]?.isLive = true
            }
        case .drop:
            retired.verifications[name] = nil
            let shard = placement.shard(of: key, at: address)
            guard shard != placement.home(of: key), let pool = archivedPool(key, on: shard),
                let state = archivedState(pool, holder)
            else { return }
            drop(key, max(1, state.sealedAt), placement.localIndex(of: shard), &log, into: &effects)
        case .forget: for pool in pools.all(key) { forget(pool) }
        }
    }

    /// True if this core serves the pool's home, and so knows that the pool has not retired.
    private func isLive(_ key: PoolKey, _ log: borrowing ShardLog) -> Bool {
        let home = placement.home(of: key)
        return log.isLocal(home) && log.isLeased(home) && pools.home(key) != nil
    }

    /// The store must have the drop first: a home that is rebuilt without it needs its slices.
    private mutating func confirmRetired(
        _ key: PoolKey, _ address: SliceAddress, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) {
        let home = placement.home(of: key)
        let local = placement.localIndex(of: home)
        guard log.isLeased(home), retired.shards[local].others.mayContain(key),
            archive.isStored(local, upTo: retired.shards[local].droppedAt)
        else { return }
        send(.drop, key, address, log, into: &effects)
    }

    /// True if an `open` may be applied now. Otherwise the home is asked, and the `open` of a live
    /// pool is applied when it is resent.
    mutating func mayOpen(
        _ key: PoolKey, _ address: SliceAddress, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) -> Bool {
        let local = placement.localIndex(of: placement.shard(of: key, at: address))
        let holder = address.holder
        guard isDropped(key, slice: holder, local) else { return true }
        if Holder.isBranch(holder), pools.treasury(key, seat: holder) != nil { return true }
        let name = SliceName(pool: key, slice: holder)
        if isLive(key, log) || retired.verifications[name]?.isLive == true {
            retired.verifications[name] = nil
            return true
        }
        let time = Hash64.mix(UInt64(bitPattern: log.now.wallMs), log.now.monotonicNs)
        let nonce = retired.verifications[name]?.nonce ?? Hash64.mix(time, configuration.coreID)
        retired.verifications[name] = (nonce, false)
        send(.verify(nonce: nonce), key, address, log, into: &effects)
        return false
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
