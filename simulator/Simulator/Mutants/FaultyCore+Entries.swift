import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Pools

/// Bugs that omit an entry, write one too early, or apply one wrongly.
extension FaultyCore {
    static let entryMutants: [Mutant] = [
        .expiryReturnsTwice, .cancelReturnsTwice, .restockTwice, .latePaymentTakesNothing,
        .resolvedTwice, .controlNotJournaled, .resolutionNotJournaled, .takeoverKeepsMemory,
        .sealedGrants, .archivedUnstored, .archivedOrdersUnstored, .archivedUnsealed,
        .totalsNotJournaled,
    ]

    func countUnitsAgain(_ pools: inout PoolMachine, _ log: borrowing ShardLog) {
        for (header, entry) in recounts {
            let local = log.placement.localIndex(of: header.shard)
            func add(_ units: UInt32? = nil, of order: OrderID) {
                guard let info = pools.books[local].info(order),
                    let slot = pools.books[local].slot(of: order)
                else { return }
                pools.books[local].invent(Int64(units ?? info.quantity), slot: slot, header)
            }
            switch (mutant, entry) {
            case (.expiryReturnsTwice, .orderExpired(let order)),
                (.cancelReturnsTwice, .orderCancelled(let order, _)):
                add(of: order)
            case (.restockTwice, .orderRefunded(let refund)): add(refund.restock, of: refund.order)
            case (.latePaymentTakesNothing, .orderPaid(let paid)) where paid.late:
                add(of: paid.order)
            case (.resolvedTwice, .sliceResolved(let pool, let slice, .release, _, _)):
                guard let slot = pools.slot(ofRain: pool, slice: slice),
                    pools.slices[slot].holdsPackets, !pools.slices[slot].isSealed
                else { break }
                let again = UnitTransfer(
                    pool: pool, slice: slice, number: pools.slices[slot].creditedNumber + 1,
                    final: false, ranges: pools.slices[slot].heldRanges)
                pools.slices[slot].credit(again, amountFen: 0)
            default: break
            }
        }
    }

    /// Takes back the quarantines of the shards that this step has begun to serve.
    func undoQuarantines(
        _ pools: inout PoolMachine, _ log: inout ShardLog, _ effects: inout EffectBuffer
    ) {
        for case .serves(let shard, _, _, true, mutant == .sealedGrants) in effects.replicas {
            effects.rewriteEntries(&log) { header, entry in
                guard header.shard == shard, case .sliceQuarantined(let pool, let slice) = entry,
                    let slot = pools.slot(ofRain: pool, slice: slice),
                    pools.slices[slot].canResolve(.release)
                else { return entry }
                pools.slices[slot].resolve(.release)
                return nil
            }
        }
    }

    func alterEntries(
        _ pools: inout PoolMachine, _ log: inout ShardLog, _ effects: inout EffectBuffer
    ) {
        switch mutant {
        case .controlNotJournaled:
            effects.rewriteEntries(&log) { if case .poolControlled = $1 { nil } else { $1 } }
        case .resolutionNotJournaled:
            effects.rewriteEntries(&log) { if case .sliceResolved = $1 { nil } else { $1 } }
        case .totalsNotJournaled:
            effects.rewriteEntries(&log) { _, entry in
                guard case .record(let record) = entry, record.domain == PoolRecord.domain,
                    case .settled? = PoolRecord(record)
                else { return entry }
                return nil
            }
        case .archivedUnstored, .archivedOrdersUnstored: overstateStore(to: &pools, log)
        case .archivedUnsealed where node.world.scenario.isArchiving:
            for slot in pools.rainSlots
            where log.isLocal(pools.slices[slot].shard) && pools.slices[slot].claimCount > 0 {
                let entry = Entry.sliceArchived(
                    pools.slices[slot].pool, slice: pools.slices[slot].slice,
                    first: pools.slices[slot].openedAt)
                log.append(entry, to: pools.slices[slot].shard, into: &effects)
                _ = pools.slices[slot].archive()
            }
        default: break
        }
    }

    /// Says that the store has a shard's whole log, if only the mutant's kind of slice awaits that.
    private func overstateStore(to pools: inout PoolMachine, _ log: borrowing ShardLog) {
        for local in 0..<log.shards.count {
            let hasRain = pools.rainSlots.contains {
                pools.slices[$0].localShard == local && pools.slices[$0].canArchive
            }
            let hasStock = (0..<pools.books[local].sliceCount).contains {
                pools.books[local].canArchive(slot: $0)
            }
            guard mutant == .archivedUnstored ? hasRain : hasStock && !hasRain else { continue }
            pools.noteStored(log.shards[local].id, log.shards[local].sequence, log)
        }
    }
}

extension EffectBuffer {
    /// The entries that the step has written so far.
    var entries: [(header: EntryHeader, entry: Entry)] {
        var found: [(header: EntryHeader, entry: Entry)] = []
        var offset = 0
        while offset < journal.count {
            guard let frame = try? JournalFrame.parse(journal.bytes, at: offset),
                let entry = try? frame.entry()
            else { preconditionFailure("a core has written a damaged entry") }
            found.append((frame.header, entry))
            offset += frame.length
        }
        return found
    }

    /// Replaces the step's entries on the shards that the core serves. If `replacement` returns
    /// nil, the entry is removed and later ones are renumbered, so that the log has no gap.
    mutating func rewriteEntries(
        _ log: inout ShardLog, _ replacement: (EntryHeader, Entry) -> Entry?
    ) {
        let written = entries
        var removed: [ShardID: UInt64] = [:]
        journal.removeAll()
        for (var header, entry) in written {
            guard let kept = log.isLocal(header.shard) ? replacement(header, entry) : entry else {
                removed[header.shard, default: 0] += 1
                log.shards[log.placement.localIndex(of: header.shard)].sequence -= 1
                continue
            }
            header.sequence -= removed[header.shard] ?? 0
            JournalCodec.encode(kept, header: header, into: &journal)
        }
    }
}
