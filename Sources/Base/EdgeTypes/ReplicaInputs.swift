/// A shard's state, as it is passed between its core and other threads. Only cores can read it.
public protocol ShardContent: AnyObject, Sendable {}

/// An event about the replicas of a core's shards. It comes from another node, or from this node's
/// `ReplicaAgent`, which follows the arbiter and the heartbeats.
public enum ReplicaInput: Sendable {
    /// A shard's configuration, as the arbiter has recorded it.
    case configuration(ShardConfiguration)
    /// The arbiter's reply to a proposal of this core.
    case decided(ConfigurationChange, ConfigurationOutcome)
    /// The disk records that this node's process `boot` was the shard's only member at `epoch`, and
    /// that its log began at the epoch `born`. `isWhole` is true if that process stopped cleanly.
    case resume(ShardConfiguration, boot: UInt64, epoch: UInt32, born: UInt32, isWhole: Bool)
    /// All members have restarted, and this node has the best log, which ends at `last`.
    case reopen(ShardConfiguration, last: UInt64, isSealed: Bool, born: UInt32)
    /// All members were forgotten. The core drops its state of the shard, to rebuild it from the
    /// store.
    case abandon(ShardID)
    /// The rebuilt log has all of the store's entries, up to `last`, and this process is to
    /// continue it.
    case openRebuilt(ShardConfiguration, last: UInt64)
    /// Drop the state of the shard that was recovered at the start. Other nodes hold the shard now.
    case forget(ShardID)
    /// The log of the shard that was recovered at the start may be continued as a learner's log.
    case keep(ShardID, KeptLog)
    /// The shard's log is known to lack entries: it must not be served.
    case fence(ShardID)
    /// Entries from the store that continue the log of a shard that is not served.
    case restored(ShardID, [StoredEntry])
    /// An operator has accepted that the shard's log lacks entries. Its pools are quarantined when
    /// it is next served. Without replicas, it is served at once.
    case lostEntries(ShardID)
    /// The shard's log may lack entries, and continues without an operator's acceptance.
    case mayHaveLost(ShardID)

    case message(ShardID, ReplicaMessage, from: ReplicaID)
    /// New entries from a primary, for any of this core's shards.
    case live([UInt8], from: ReplicaID)
    /// Earlier entries of one shard that this replica has missed.
    case tail(ShardID, epoch: UInt32, first: UInt64, [UInt8], from: ReplicaID)
    /// A copy of the complete shard as of the sequence `last`.
    case copy(ShardID, epoch: UInt32, last: UInt64, any ShardContent, from: ReplicaID)
    /// A copy that this core began at `epoch` failed before it was sent.
    case copyBroke(ShardID, epoch: UInt32, to: ReplicaID)
    /// There is a new connection to another process. Messages in flight on the previous one are
    /// lost.
    case connected(ReplicaID)

    /// A process has been silent for too long, so the shards that this core leads go on without it.
    case lost(ReplicaID)
    /// The grace period of a silent primary is over. Its lease has surely expired, so its backups
    /// on this core may take over.
    case graceIsOver(ReplicaID)
    /// A silent process is heard again, so the proposals against it are withdrawn where that is
    /// safe. The core replies `ReplicaOutput.withdrawn` if it is taking over no shard from it.
    case withdraw(ReplicaID, round: UInt64)
    /// Another process has promised not to take over before `untilNs` of the monotonic clock.
    case lease(ReplicaID, untilNs: UInt64)
    /// The store holds a shard's entries up to `sequence`.
    case stored(ShardID, UInt64)
    /// Invite a process as a learner, so that it becomes a member of the shard.
    case invite(ShardID, ReplicaID)
    /// Remove a member from the shard's configuration.
    case drop(ShardID, ReplicaID)
    /// Transfer the shard's leadership to this member.
    case handOver(ShardID, ReplicaID)
    /// The cluster's new number of nodes. It never falls, because node numbers are permanent.
    case nodes(Int)
    /// A periodic tick, on which open proposals and messages without a reply are retried.
    case remind
    /// This core's lane of the journal is durable up to `position`.
    case durable(position: UInt64)
    /// The snapshot that `ReplicaOutput.learned` asked for is durable.
    case based(ShardID, incarnation: UInt32)
    /// The reply to `ReplicaOutput.secure`. The disk now holds the entries up to `last`, and the
    /// record that this process is the shard's only member from `epoch` on.
    case secured(ShardID, epoch: UInt32, last: UInt64, incarnation: UInt32)
}

/// An action or a notice that a core produces about the replicas of its shards.
public enum ReplicaOutput: Sendable {
    case send(ShardID, ReplicaMessage, to: ReplicaID)
    /// This step's entries, for a process that replicates their shards.
    case live([UInt8], to: ReplicaID)
    case tail(ShardID, epoch: UInt32, first: UInt64, [UInt8], to: ReplicaID)
    /// Send a copy of the complete shard as of the sequence `last`.
    case copy(ShardID, epoch: UInt32, last: UInt64, any ShardContent, to: ReplicaID)
    /// Ask the arbiter to make this change.
    case propose(ConfigurationChange)
    /// A leadership transfer has taken effect, with this configuration.
    case handedOver(ShardConfiguration)
    /// The core's configuration of the shard may be out of date, so read the arbiter.
    case read(ShardID)
    /// Persist the shard's log, and the record that this process is its only member from `epoch`
    /// on. Then reply with `ReplicaInput.secured`.
    case secure(
        ShardID, epoch: UInt32, born: UInt32, last: UInt64, incarnation: UInt32)
    /// This core has taken the shard over from the given process. Grant that process no lease until
    /// it has confirmed the new configuration.
    case depose(ShardID, ReplicaID)
    /// The reply to `ReplicaInput.withdraw`: this core has no open proposal to take a shard over
    /// from the given process.
    case withdrawn(ReplicaID, round: UInt64, core: Int, cores: Int)
    /// The given process has confirmed that it knows the configuration of `epoch`.
    case noted(ShardID, epoch: UInt32, ReplicaID)
    /// The shard's state came from a copy or from the store. Persist a snapshot of it, and then
    /// reply with `ReplicaInput.based`.
    case learned(ShardID, incarnation: UInt32)
    /// A learner continues the log that was recovered at the start, so the disk now holds more than
    /// it did then.
    case kept(ShardID)
    /// An invited learner has its copy, and is admitted once the store has the entries in it.
    case awaitsStore(ShardID, ReplicaID)
    /// The core has dropped its state of the shard, so the shard's data on the disk is obsolete.
    case discarded(ShardID)
    /// The core serves the shard at `epoch`, with a log that so far ends at `last`. If `isNew` is
    /// false, the core was serving it already and only the other members have changed.
    case serves(ShardID, epoch: UInt32, last: UInt64, isNew: Bool, isSealed: Bool)
    /// The core has stopped serving the shard. Replies that wait on `streams`, which has one bit
    /// for each `CommitStream` number, fail with an unknown outcome.
    case stops(ShardID, streams: UInt64)
}

/// Names what a reply waits for before it may be sent; see `Reply.stream`.
public enum CommitStream {
    /// Waits for this node's disk.
    public static let disk: UInt8 = 0
    /// The stream of the shards whose only member is this process.
    public static let alone: UInt8 = 1
    /// The stream of the shards that the first partner replicates. Further partners have the
    /// numbers that follow.
    public static let firstPartner: UInt8 = 2
    public static let count = 64
    /// A flag that is added to another stream: also wait for this node's disk.
    public static let andDisk: UInt8 = 0x40
    /// Waits until everything that was appended so far is committed on all streams but `disk`.
    public static let all: UInt8 = 0xbf

    /// The stream's number without its flags.
    @inlinable
    public static func number(_ stream: UInt8) -> Int { Int(stream & 0x3f) }

    @inlinable
    public static func isAll(_ stream: UInt8) -> Bool { stream & ~andDisk == all }

    @inlinable
    public static func needsDisk(_ stream: UInt8) -> Bool {
        stream == disk || stream & andDisk != 0
    }
}
