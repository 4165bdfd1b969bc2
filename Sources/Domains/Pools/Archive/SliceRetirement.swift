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
struct SliceRetirement: ~Copyable {
    /// The slices and branches that may open only once their home has replied to `verify`.
    private var verifications: [SliceName: (nonce: UInt64, isLive: Bool)] = [:]
    private let placement: Placement
    private let coreID: UInt64

    /// The pause between reports grows by a step each time, up to a minute.
    private static let reportStepNs: UInt64 = 500_000_000
    private static let mostReportSteps: UInt64 = 120

    init(_ settings: PoolSettings, _ placement: Placement) {
        self.placement = placement
        coreID = settings.coreID
    }

    // MARK: At a slice

    /// Sends the home the final state of this core's archived slices, if a report is due.
    ///
    /// - Returns: the number of reports sent.
    func reportArchived(
        _ pool: Int, _ pools: inout PoolTable, _ slices: borrowing SlotArray<RainSlice>,
        _ books: borrowing SlotArray<StockBook>, _ messenger: inout PoolMessenger,
        _ log: borrowing ShardLog, into effects: inout EffectBuffer
    ) -> Int {
        guard log.now.monotonicNs >= pools[pool].reportDueNs else { return 0 }
        var count = 0
        for slice in pools[pool].localSlices {
            guard let state = archivedState(slice, of: pools[pool], slices, books) else { continue }
            let address = placement.address(of: slice, in: pools[pool].definition)
            send(.archived(state), pools[pool].key, address, pools, &messenger, log, into: &effects)
            count += 1
        }
        guard count > 0 else { return 0 }
        pools[pool].reports = min(pools[pool].reports + 1, Self.mostReportSteps)
        pools[pool].reportDueNs = log.now.monotonicNs &+ pools[pool].reports * Self.reportStepNs
        return count
    }

    /// The final state of a slice; nil unless this core holds it and it is archived.
    func archivedState(
        _ slice: UInt32, of pool: borrowing KnownPool, _ slices: borrowing SlotArray<RainSlice>,
        _ books: borrowing SlotArray<StockBook>
    ) -> RetiredSlice? {
        guard let slot = pool.held(slice) else { return nil }
        var state = RetiredSlice(shard: pool.shard(ofSlice: slice, placement))
        if pool.definition.kind == .stock {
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
    /// there are closed. The home of a group's pool may have only the treasury.
    func archivedPool(
        _ key: PoolKey, on shard: ShardID, _ pools: borrowing PoolTable,
        _ treasuries: borrowing Treasuries, _ slices: borrowing SlotArray<RainSlice>,
        _ books: borrowing SlotArray<StockBook>
    ) -> Int? {
        for pool in pools.all(key) where pools[pool].definition.retiresBySlice {
            let own = (0..<pools[pool].definition.slices).filter {
                pools[pool].shard(ofSlice: $0, placement) == shard && pools[pool].held($0) != nil
            }
            let isBareHome =
                pools[pool].groupGeneration != 0 && pools[pool].treasury >= 0
                && placement.home(of: key) == shard
            guard !own.isEmpty || isBareHome,
                own.allSatisfy({ archivedState($0, of: pools[pool], slices, books) != nil }),
                pools[pool].treasuries.allSatisfy({
                    treasuries.shard(of: $0) != shard || treasuries[$0].isClosed
                })
            else { continue }
            return pool
        }
        return nil
    }

    /// True if an `open` may be applied now. Otherwise the home is asked, and the `open` of a live
    /// pool is applied when it is resent.
    mutating func mayOpen(
        _ key: PoolKey, _ address: SliceAddress, _ retired: borrowing RetiredPools,
        _ pools: borrowing PoolTable, _ messenger: inout PoolMessenger, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) -> Bool {
        let local = placement.localIndex(of: placement.shard(of: key, at: address))
        let holder = address.holder
        guard retired.isDropped(key, slice: holder, local, pools) else { return true }
        if Holder.isBranch(holder), pools.treasury(key, seat: holder) != nil { return true }
        let name = SliceName(pool: key, slice: holder)
        if isLive(key, pools, log) || verifications[name]?.isLive == true {
            verifications[name] = nil
            return true
        }
        let time = Hash64.mix(UInt64(bitPattern: log.now.wallMs), log.now.monotonicNs)
        let nonce = verifications[name]?.nonce ?? Hash64.mix(time, coreID)
        verifications[name] = (nonce, false)
        send(.verify(nonce: nonce), key, address, pools, &messenger, log, into: &effects)
        return false
    }

    /// Records the home's reply to `verify`.
    mutating func noteLive(_ name: SliceName, nonce: UInt64) {
        if verifications[name]?.nonce == nonce { verifications[name]?.isLive = true }
    }

    mutating func forgetVerification(_ name: SliceName) { verifications[name] = nil }

    mutating func forgetVerifications() { verifications = [:] }

    // MARK: At the home

    /// Journals the final state of a pool whose slices have all reported.
    func record(
        _ pool: inout KnownPool, _ treasury: Treasury, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        var record = RetiredPool(treasury)
        record.slices = pool.archivedSlices.sorted { $0.key < $1.key }.map(\.value)
        let home = placement.home(of: pool.key)
        for step in record.steps {
            pool.recordedAt =
                log.append(.retirement(pool.key, step), to: home, into: &effects).sequence
        }
    }

    /// Replies to `verify`, if this core serves the pool's home.
    func confirmLive(
        _ key: PoolKey, _ address: SliceAddress, nonce: UInt64, _ pools: borrowing PoolTable,
        _ messenger: inout PoolMessenger, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) {
        guard isLive(key, pools, log) else { return }
        send(.live(nonce: nonce), key, address, pools, &messenger, log, into: &effects)
    }

    /// Replies with `drop` to a slice of a pool that the home has dropped. The store must have that
    /// entry first: a home that is rebuilt without it needs its slices.
    func confirmRetired(
        _ key: PoolKey, _ address: SliceAddress, _ retired: borrowing RetiredPools,
        _ archive: borrowing Archive, _ pools: borrowing PoolTable,
        _ messenger: inout PoolMessenger, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) {
        let home = placement.home(of: key)
        let local = placement.localIndex(of: home)
        guard log.isLeased(home), retired.shards[local].others.mayContain(key),
            archive.isStored(local, upTo: retired.shards[local].droppedAt)
        else { return }
        send(.drop, key, address, pools, &messenger, log, into: &effects)
    }

    /// True if this core serves the pool's home, and so knows that the pool has not retired.
    private func isLive(_ key: PoolKey, _ pools: borrowing PoolTable, _ log: borrowing ShardLog)
        -> Bool
    {
        let home = placement.home(of: key)
        return log.isLocal(home) && log.isLeased(home) && pools.home(key) != nil
    }

    private func send(
        _ message: RetirementMessage, _ key: PoolKey, _ address: SliceAddress,
        _ pools: borrowing PoolTable, _ messenger: inout PoolMessenger, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) {
        let frame = ShardMessage.retirement(key, holder: address, message)
        guard let shard = messenger.shard(of: frame, pools) else {
            preconditionFailure("a broadcast")
        }
        messenger.send(frame, to: shard, pools, log, into: &effects)
    }
}
