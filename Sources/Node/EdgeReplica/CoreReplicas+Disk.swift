import EdgeCluster
import EdgeCore
import EdgeTypes

/// The records and snapshots of one core that wait for its journal lane, or for a full disk.
struct PendingWrites {
    /// The record that a process is a shard's only member.
    struct Sole {
        var record: DiskRecord
        var last: UInt64
        var incarnation: UInt32
        /// The lane must be durable up to here first.
        var position: UInt64

        var shard: ShardID { record.record.shard }
    }

    /// The first snapshot of a log that was copied from a peer, or rebuilt from the store.
    struct Base {
        var copy: ShardCopy
        var record: DiskRecord
        var incarnation: UInt32
    }

    var soles: [Sole] = []
    var bases: [Base] = []
    /// The shards whose last `Sole` could not be written.
    var failed: Set<ShardID> = []
    var isRetrying = false
    private var orders: UInt64 = 0

    mutating func nextOrder() -> UInt64 {
        orders += 1
        return orders
    }
}

/// What a core has persisted beside its entries.
extension CoreReplicas {
    /// A write that the disk has failed is repeated after this time.
    private static let retryNs: UInt64 = 200_000_000

    func secure(_ record: SoleRecord, last: UInt64, incarnation: UInt32) {
        precondition(!record.hasLearned)
        disk.soles.removeAll { $0.shard == record.shard }
        let record = DiskRecord(record, order: disk.nextOrder())
        disk.soles.append(
            .init(
                record: record, last: last, incarnation: incarnation,
                position: host.lanePositions.submitted))
        host.wantDisk()
    }

    /// The shards that cannot go on without a backup, because the disk does not take that record.
    package var unrecordedShards: [ShardID] { disk.failed.sorted() }

    func saveLearned(_ shard: ShardID, _ incarnation: UInt32) {
        snapshot(shard, incarnation, order: disk.nextOrder())
    }

    func cancelWrites(of shard: ShardID) {
        disk.bases.removeAll { $0.copy.shard == shard }
        disk.soles.removeAll { $0.shard == shard }
        disk.failed.remove(shard)
        host.noteSnapshot(of: shard, sequence: 0)
    }

    /// False once the core has dropped the log that it had then.
    private func isCurrent(_ shard: ShardID, _ incarnation: UInt32) -> Bool {
        host.withCore { $0.replica(of: shard)?.incarnation == incarnation }
    }

    private func snapshot(_ shard: ShardID, _ incarnation: UInt32, order: UInt64) {
        host.snapshot(shard) { [weak self] copy in
            guard let self, isCurrent(shard, incarnation) else { return }
            guard host.withCore({ $0.holds(copy) }) else {
                return snapshot(shard, incarnation, order: order)
            }
            let born = host.withCore { $0.born(shard) }
            let record = SoleRecord(shard: shard, epoch: 0, boot: me.boot, born: born)
            disk.bases.removeAll { $0.copy.shard == shard }
            disk.bases.append(
                .init(
                    copy: copy, record: DiskRecord(record, order: order), incarnation: incarnation)
            )
            host.wantDisk()
            diskHolds()
        }
    }

    /// Begins the writes that the lane is durable enough for.
    package func diskHolds() {
        guard !disk.soles.isEmpty || !disk.bases.isEmpty else { return }
        let committed = host.lanePositions.committed
        let bases = disk.bases.filter { $0.copy.position <= committed }
        disk.bases.removeAll { $0.copy.position <= committed }
        for base in bases { save(base) }
        let host = host
        func isReady(_ sole: PendingWrites.Sole) -> Bool {
            sole.position <= committed && host.withCore { $0.isBased(sole.shard) }
        }
        let ready = disk.soles.filter(isReady)
        guard !ready.isEmpty else { return }
        disk.soles.removeAll(where: isReady)
        host.persist(ready.map(\.record), then: nil) { [weak self] isPersisted in
            self?.persisted(ready, isPersisted)
        }
    }

    private func persisted(_ soles: [PendingWrites.Sole], _ isPersisted: Bool) {
        guard isPersisted else {
            // A record that was asked for since replaces the one that has failed.
            let later = Set(disk.soles.map(\.shard))
            disk.failed.formUnion(soles.filter { isCurrent($0.shard, $0.incarnation) }.map(\.shard))
            disk.soles += soles.filter { !later.contains($0.shard) }
            return retry()
        }
        for sole in soles {
            disk.failed.remove(sole.shard)
            let input = ReplicaInput.secured(
                sole.shard, epoch: sole.record.record.epoch, last: sole.last,
                incarnation: sole.incarnation)
            host.tell(input, core: index)
        }
    }

    /// The record comes first. After a crash between the two writes, an earlier process's log no longer
    /// counts, which is safe because the sender has all of it. In the other order the copy would pass
    /// for that log, although it lacks the single entries.
    private func save(_ base: PendingWrites.Base) {
        let (shard, sequence) = (base.copy.shard, base.copy.snapshot.header.sequence)
        precondition(base.record.record.hasLearned)
        host.persist([base.record], then: base.copy) { [weak self] isSaved in
            guard let self else { return }
            guard isSaved else {
                let isReplaced = disk.bases.contains { $0.copy.shard == shard }
                if isCurrent(shard, base.incarnation), !isReplaced { disk.bases.append(base) }
                return retry()
            }
            host.release(base.copy)
            host.noteSnapshot(of: shard, sequence: sequence)
            host.tell(.based(shard, incarnation: base.incarnation), core: index)
        }
    }

    private func retry() {
        guard !disk.isRetrying else { return }
        disk.isRetrying = true
        host.after(ns: Self.retryNs) { [weak self] in
            self?.disk.isRetrying = false
            self?.diskHolds()
        }
    }
}
