import EdgeCore
import EdgeLedger
import EdgeTypes
import EdgeWire

/// The one history of each shard of a cluster with replicas. An entry belongs to it from the step
/// of the primary that made it, and is committed when that primary says so; a new primary's log
/// ends where the history goes on, and what the one before had made beyond that is gone.
extension NodeHistory {
    /// What a step of a node has appended to its lane. Entries that it only follows are known.
    func submitReplicated(_ node: SimulatedNode, _ bytes: UnsafeRawBufferPointer) {
        var offset = 0
        while offset < bytes.count {
            guard let frame = try? JournalFrame.parse(bytes, at: offset),
                let entry = try? frame.entry()
            else { return contradict("a step wrote what is no entry") }
            offset += frame.length
            let shard = Int(frame.shard)
            let core = node.cores[shard % node.coreCount]
            guard core.node.isServing(frame.shard) else { continue }
            // One that was deposed and does not know yet commits nothing.
            guard frame.epoch >= leads[shard].epoch else {
                wroteDeposed(node, frame.header, entry)
                continue
            }
            let last = leads[shard].tail.last?.sequence ?? sequence(frame.shard)
            guard frame.header.follows(last, with: entry) else {
                return contradict(
                    "shard \(shard): node \(node.index) makes entry \(frame.sequence) at epoch "
                        + "\(frame.epoch) after \(last)")
            }
            leads[shard].tail.append((frame.sequence, Array(frame.bytes)))
            wrote(node.index, frame.header, entry)
        }
    }

    /// The length of a step's first entries, as far as the node has made them at the epochs at which
    /// it is known to lead. It may set a shard's time back, and only then learn of its next epoch.
    func bytesAtKnownEpochs(_ node: Int, _ bytes: UnsafeRawBufferPointer) -> Int {
        var offset = 0
        while offset < bytes.count, let frame = try? JournalFrame.parse(bytes, at: offset) {
            let lead = leads[Int(frame.shard)]
            guard lead.node == node, lead.epoch == frame.epoch,
                frame.sequence > lead.tail.last?.sequence ?? sequence(frame.shard)
            else { break }
            offset += frame.length
        }
        return offset
    }

    /// Notes that a primary serves again at its own epoch, as it does after withdrawing a hand-over.
    func resumes(_ node: Int, _ shard: ShardID, epoch: UInt32) {
        let lead = leads[Int(shard)]
        if lead.node == node, lead.epoch == epoch { leads[Int(shard)].sinceNs = nowNs }
    }

    /// A node begins to serve a shard.
    func serves(
        _ node: Int, _ shard: ShardID, epoch: UInt32, last: UInt64, isNew: Bool, isSealed: Bool
    ) {
        let place = Int(shard)
        let lead = leads[place]
        guard epoch > lead.epoch else {
            // One that was deposed and does not know yet commits nothing.
            guard epoch < lead.epoch || node == lead.node else {
                return contradict("shard \(shard), epoch \(epoch): \(lead.node) and \(node) serve")
            }
            return
        }
        let committed = sequence(shard)
        if last < committed, isSealed {
            // All disks together hold no more: what was acknowledged beyond that is lost, but for
            // what waited for the disk.
            leads[place].tail = []
            rewind(shard, to: last)
            return serves(
                node, shard, epoch: epoch, last: last, isNew: isNew, isSealed: isSealed)
        }
        guard last >= committed else {
            return contradict(
                "shard \(shard): node \(node) begins epoch \(epoch) at \(last), and \(committed) "
                    + "entries were acknowledged")
        }
        guard last <= lead.tail.last?.sequence ?? committed else {
            return contradict("shard \(shard): node \(node) has entries that nobody made")
        }
        if lead.epoch > 0, lead.node != node { takeovers += 1 }
        if isNew { leads[place].sinceNs = nowNs }
        leads[place].epoch = epoch
        leads[place].node = node
        let left = lead.tail.prefix { $0.sequence <= last }.count
        guard left < lead.tail.count else { return }
        leads[place].tail.removeSubrange(left...)
        rebuildLive()
    }

    /// A primary may acknowledge entries up to a sequence.
    func commitReplicated(_ node: Int, _ shard: ShardID, epoch: UInt32, upTo sequence: UInt64) {
        let place = Int(shard)
        guard epoch == leads[place].epoch, node == leads[place].node else {
            return contradict(
                "shard \(shard): node \(node) commits \(sequence) at epoch \(epoch), and "
                    + "\(leads[place].node) leads epoch \(leads[place].epoch)")
        }
        let frames = leads[place].tail.prefix { $0.sequence <= sequence }
        guard sequence == frames.last?.sequence ?? self.sequence(shard) else {
            return contradict("shard \(shard): node \(node) commits what nobody made")
        }
        leads[place].tail.removeFirst(frames.count)
        for frame in frames {
            frame.bytes.withUnsafeBytes { bytes in
                if let frame = try? JournalFrame.parse(bytes) { take(frame) }
            }
        }
    }

    private func rewind(_ shard: ShardID, to last: UInt64) {
        rewoundNs[Int(shard)] = nowNs
        if stored(shard) > last {
            contradict("shard \(shard): the store has \(stored(shard)), all disks have \(last)")
        }
        forgetCommitted(shard, after: last)
        rebuildLive()
    }

    /// A disk was lost: the shard's history continues after `last` with other frames, or with none.
    func replace(_ shard: ShardID, after last: UInt64, with frames: [[UInt8]]) {
        leads[Int(shard)].tail = []
        forgetCommitted(shard, after: last)
        for frame in frames {
            frame.withUnsafeBytes { bytes in
                if let frame = try? JournalFrame.parse(bytes) { take(frame) }
            }
        }
        rebuildLive()
    }

    /// True if another node is the latest to have served the shard.
    func isDeposed(_ node: Int, _ shard: ShardID) -> Bool { leads[Int(shard)].node != node }

    /// Since when the node that serves a shard does.
    func servesSinceNs(_ shard: ShardID) -> UInt64 { leads[Int(shard)].sinceNs }

    /// What was made and not committed, by all primaries.
    func applyTails() {
        for lead in leads {
            for frame in lead.tail {
                frame.bytes.withUnsafeBytes { bytes in
                    guard let frame = try? JournalFrame.parse(bytes),
                        let entry = try? frame.entry()
                    else { return }
                    live.apply(frame.header, entry, ns: nowNs)
                }
            }
        }
    }
}
