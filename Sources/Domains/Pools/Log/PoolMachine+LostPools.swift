import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire

/// Recovers pools that were created so shortly before a disk was lost that one shard's log lacks
/// them entirely, while their other shards have them. The missing parts are recreated so that the
/// pool can be closed and its name is not reused.
extension PoolMachine {
    /// Announces to a node that has lost a shard the pools whose home is that shard. O(pools of the
    /// core).
    package mutating func announcePools(
        of home: ShardID, to node: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        for pool in sharedOpenPools(log) where placement.home(of: pools[pool].key) == home {
            let frame = ShardMessage.announce(
                pools[pool].definition, pools[pool].control, closed: false)
            effects.frames.append(
                OutboundFrame(to: .node(node), shard: home, frame: frame, stream: CommitStream.all))
        }
    }

    /// Gives the shard the slices and treasuries that it lacks, as they stood after the pool's first
    /// allotments, with the slices quarantined.
    ///
    /// Call it after the quarantine, and close the returned pools before accepting any request: a
    /// new home does not know what the lost one allotted later.
    mutating func remakeLostParts(
        _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> [PoolDefinition] {
        let shard = log.shards[local].id
        var remade: [PoolDefinition] = []
        for pool in sharedOpenPools(log)
        where !retired.shards[local].others.mayContain(pools[pool].key) {
            let (key, definition) = (pools[pool].key, pools[pool].definition)
            for entry in lostEntries(of: definition, key, on: shard) {
                append(entry, shard, &log, into: &effects)
            }
            let first = PoolControl(version: 1, terms: definition.initial)
            guard treasuryProblem(definition, key, first, shard) == nil else { continue }
            let header = log.append(
                .poolCreated(definition, actor: "recovery"), to: shard, into: &effects)
            let treasury = addTreasury(definition, key: key, createdMs: header.timeMs, log)
            notifyCreated(definition, key, &log)
            let allotments = treasuries[treasury].firstAllotments()
            treasuries.record(allotments, treasury, &log, into: &effects)
            remade.append(definition)
        }
        return remade
    }

    /// Allots a treasury's units to the quarantined slice on its own shard, since the lost end of the
    /// log may have allotted them already. One decision then covers all units that may have been granted.
    ///
    /// A draw needs its units for its rounds, so they stay, and count as doubtful.
    mutating func quarantineUnallotted(
        _ treasury: Int, _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard doubt(treasury, local, log) != nil else { return }
        let home = treasuries[treasury]
        let slice = Holder.slice(home.seat)
        guard home.allots, !home.control.closing, home.definition.draw == nil, home.has(slice),
            let place = place(home.pool, slice, log), place.local == local,
            place.isQuarantined(slices, books), !home[slice].isFinal,
            place.creditNumber(slices, books) == home[slice].allotmentNumber
        else { return }
        let units = home.parts[home.ownPart].unallotted.front(.max, most: Limits.rangesPerSlice)
        guard let transfer = home.allotment(slice, units) else { return }
        treasuries.allotment(transfer, treasury, pools, &messenger, &log, into: &effects)
    }

    /// Does the same for a home without a slice beside it, when an operator returns the pool's
    /// quarantined units.
    ///
    /// - Returns: true if units are on their way, so that the query's results are out of date.
    mutating func quarantineDoubtful(
        _ inquiry: Inquiry, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> Bool {
        let home = treasuries[inquiry.treasury]
        guard TotalProof(home, inquiry) == .returnable else { return false }
        for transfer in home.doubtfulAllotments(inquiry) {
            treasuries.allotment(
                transfer, inquiry.treasury, pools, &messenger, &log, into: &effects)
        }
        let local = placement.localIndex(of: placement.home(of: home.pool))
        commit(.doubted(home.pool, seat: 0, units: 0), local, &log, into: &effects)
        return true
    }

    /// True if a slice whose log has lost its end cannot have granted anything there, because its
    /// pool opens later.
    ///
    /// A crash cannot hide an earlier opening, which a slice persists before it acknowledges a grant.
    /// A lost disk can, so the latest terms that this node knows from the home must then be the slice's.
    func isYetToOpen(
        _ pool: Int, _ control: PoolControl, _ local: Int, _ missing: LostEntries,
        _ log: borrowing ShardLog
    ) -> Bool {
        // The failed node's clock may have been ahead.
        let marginMs: Int64 = 60_000
        guard control.terms.opensMs > max(log.now.wallMs, log.shards[local].timeMs) + marginMs
        else { return false }
        guard missing == .everything else {
            return configuration.logsPersistOpenings && !log.shards[local].mayLackEntries
        }
        guard pools[pool].control.version <= control.version else { return false }
        let home = pools[pool].treasury
        return home >= 0 ? treasuries[home].control == control : pools[pool].isAnnounced
    }

    /// The entries that open the slices and branches of a pool that a shard lacks. O(slices) for each.
    private func lostEntries(
        of definition: PoolDefinition, _ key: PoolKey, on shard: ShardID
    ) -> [Entry] {
        let first = PoolControl(version: 1, terms: definition.initial)
        let here = (0..<definition.slices).filter {
            placement.shard(of: definition, slice: $0) == shard
        }
        let slices = here.filter { openingProblem(definition, key, $0, first, shard) == nil }
        let branches = here.map(Holder.branch(beside:)).filter {
            treasuryProblem(definition, key, first, seat: $0, shard) == nil
        }
        guard !slices.isEmpty || !branches.isEmpty else { return [] }
        let allotments = Treasury.firstAllotments(throughBranchesOf: definition, pool: key)
        var entries: [Entry] = []
        for slice in slices {
            entries.append(.sliceOpened(definition, slice: slice, first))
            entries += allotments.filter { $0.transfer.slice == slice }.map {
                .sliceCredited($0.transfer)
            }
            entries.append(.sliceQuarantined(key, slice: slice))
        }
        for branch in branches {
            entries.append(.branch(key, branch, .opened(definition)))
            for (seat, transfer) in allotments {
                if transfer.slice == branch {
                    entries.append(.branch(key, branch, .credited(transfer)))
                } else if seat == branch {
                    entries.append(.branch(key, branch, .leased(transfer)))
                }
            }
        }
        return entries
    }

    /// The pools on several shards that are not closed, and are announced or have their home here.
    private func sharedOpenPools(_ log: borrowing ShardLog) -> [Int] {
        (0..<pools.places).filter { pool in
            guard !pools[pool].isFree, !pools[pool].isClosed, !pools[pool].definition.liesAtHome,
                pools.find(pools[pool].key) == pool
            else { return false }
            let home = pools[pool].treasury
            return pools[pool].isAnnounced
                || (home >= 0 && treasuries.isServedHere(home, pools, log))
        }
    }

    /// Applies an entry as a backup would, and journals it only if it is valid.
    private mutating func append(
        _ entry: Entry, _ shard: ShardID, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let header = log.shards[placement.localIndex(of: shard)].following(log.now.wallMs)
        do { try replay(entry, header, &log) } catch { return }
        JournalCodec.encode(entry, header: header, into: &effects.journal)
        log.counters.entries &+= 1
    }
}
