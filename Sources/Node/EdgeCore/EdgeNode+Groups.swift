import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Sends a primary's new entries to its followers; see `EntryGroups`.
extension EdgeNode {
    /// Adds the step's entries to their followers' groups, and sends the groups that may leave.
    ///
    /// Complexity: O(entries + effects + partners).
    mutating func sendGroups(_ batch: borrowing RequestBatch, into effects: inout EffectBuffer) {
        guard var known = replicas.take() else { return }
        let nowNs = log.now.monotonicNs
        let syncEnd = known.lastCallEnd > batch.laneSynced ? batch.laneWanted : 0
        gather(effects.journal.bytes, for: &known.partners, syncEnd: syncEnd)
        let waits = StepWaits(effects, hasRequests: !batch.requests.isEmpty)
        if waits.hasCallOnDisk { known.lastCallEnd = batch.laneEnd + UInt64(effects.journal.count) }
        for place in known.partners.indices {
            let id = known.partners[place].id
            if let end = known.partners[place].groups.inFlight?.end {
                let held = known.shards[end.local].position(ofMember: id)
                known.partners[place].groups.note(held: held, nowNs: nowNs)
            }
            guard known.partners[place].groups.isGathering else { continue }
            known.partners[place].groups.note(waits)
            if known.partners[place].groups.mayLeave(synced: batch.laneSynced, nowNs: nowNs) {
                let entries = known.partners[place].groups.take(nowNs: nowNs)
                effects.replicas.append(.live(entries, to: id))
            }
        }
        replicas = consume known
    }

    private func gather(
        _ entries: UnsafeRawBufferPointer, for partners: inout [Replicas.Partner], syncEnd: UInt64
    ) {
        var offset = 0
        while offset < entries.count {
            let length = Int(entries.loadUnaligned(fromByteOffset: offset + 4, as: UInt32.self))
            let shard = entries.loadUnaligned(fromByteOffset: offset + 10, as: ShardID.self)
            let local = placement.localIndex(of: shard)
            let entry = UnsafeRawBufferPointer(rebasing: entries[offset..<offset + length])
            let end = EntryGroups.End(local: local, sequence: log.shards[local].sequence)
            var followers = log.shards[local].followers
            while followers != 0 {
                partners[followers.trailingZeroBitCount].groups.append(
                    entry, end, syncEnd: syncEnd, nowNs: log.now.monotonicNs)
                followers &= followers - 1
            }
            offset += length
        }
    }

    /// Sends what has gathered for a process, so that a handshake or a copy does not overtake it.
    mutating func sendGroup(to other: ReplicaID, into effects: inout EffectBuffer) {
        let nowNs = log.now.monotonicNs
        guard
            let place = replicas?.partners.firstIndex(where: {
                $0.id == other && $0.groups.isGathering
            }), let entries = replicas?.partners[place].groups.take(nowNs: nowNs)
        else { return }
        effects.replicas.append(.live(entries, to: other))
    }

    /// Tells the shell which groups stay behind, and asks for the steps that will send them.
    func reportGroups(into effects: inout EffectBuffer) {
        effects.gathering = 0
        guard let partners = replicas?.partners else { return }
        for place in partners.indices where partners[place].groups.isGathering {
            effects.gathering |= 1 << (UInt64(CommitStream.firstPartner) + UInt64(place))
            effects.awaitsFrames = true
            if partners[place].groups.awaitsSync(synced: log.laneSynced) {
                effects.awaitsSync = true
            }
        }
    }
}
