/// A message between the replicas of one shard. A connection delivers messages in order, and loses
/// those in flight if it breaks.
public enum ReplicaMessage: Hashable, Sendable {
    // Primary → follower.
    /// The primary's handshake, which comes first in each epoch and on each connection. It gives
    /// the configuration, and says that the primary holds entries up to `last`.
    ///
    /// `greeting` numbers the handshakes, and replies to earlier ones are ignored. Only a learner
    /// gets a `vouch`.
    case begin(
        ShardConfiguration, last: UInt64, asLearner: Bool, greeting: UInt32, vouch: LogVouch? = nil)
    /// A copy of the complete shard as of the sequence `last`, for a learner.
    case copy(epoch: UInt32, last: UInt64)
    /// Entries `first ..< first + count` follow.
    case entries(epoch: UInt32, first: UInt64, count: UInt64)

    // Follower → primary.
    /// The follower holds entries up to `last`, and all of them match the primary's log.
    case position(epoch: UInt32, last: UInt64, greeting: UInt32)
    /// A learner's `position` in reply to `begin`, if it continues the log that was vouched for.
    case kept(epoch: UInt32, last: UInt64, greeting: UInt32)
    /// The follower holds more entries than the primary began with, or cannot apply the primary's
    /// entries.
    case diverged(epoch: UInt32)
    /// The backup has withdrawn a takeover. It ignored entries meanwhile, and needs a new handshake.
    case resumed(epoch: UInt32)

    // In either direction.
    /// The receiver's epoch is over, and this is the newer configuration.
    case stale(ShardConfiguration)
    /// The reply to `stale`: the sender now knows the configuration of `epoch`.
    case noted(epoch: UInt32)
    /// Reports what the disk holds of a shard whose configuration at `epoch` had an earlier process
    /// of the sender's node as a member.
    ///
    /// `logEpoch` is the epoch of the last entry, or a later one. `isComplete` is true if that
    /// process stopped cleanly and its log is intact. `hasDiscarded` is true if the disk is intact,
    /// and the node itself discarded its copy while it was not a member.
    case holding(
        epoch: UInt32, logEpoch: UInt32, last: UInt64, isComplete: Bool, hasDiscarded: Bool = false)

    // From the node that has lost the only copy of a shard, after an operator accepted the loss.
    /// Asks what the receiver still has of this shard. The reply is `holding`.
    case seekCopy(epoch: UInt32)
    /// Tells the receiver that its copy is the longest, and that it is to continue the shard.
    case takeOver(epoch: UInt32)
}

/// An action that a `ShardReplica` asks its core to carry out. Effects are collected in a reused
/// buffer.
public enum ReplicaEffect: Hashable, Sendable {
    case send(ReplicaMessage, to: ReplicaID)
    /// Send a follower the entries after the sequence `after`, and then all new entries.
    case stream(to: ReplicaID, after: UInt64)
    /// Send a learner a copy of the shard, and then all new entries.
    case copy(to: ReplicaID)
    case propose(ConfigurationChange)
    /// Persist the shard's log, and then call `flushed`.
    case flush
    /// Persist the shard's log, and the record that this process is the only member from `epoch`
    /// on. Then call `secured`.
    case secure(epoch: UInt32)
    case readConfiguration
    /// The shard was taken over from this primary. Grant it no lease until it has replied `noted`.
    case depose(ReplicaID)
    /// Drop all state of the shard, because this replica is no longer a member or will get a new
    /// copy.
    case discard
    /// This learner continues the log that was recovered at the start. That log began at the epoch
    /// `born`.
    case kept(born: UInt32)
    /// Start serving requests.
    case serve
    /// Take no new requests, because another member is about to become the primary.
    case rest
    /// Another member is the primary now, so requests may be routed to it.
    case handedOver(ShardConfiguration)
    /// Stop serving. Replies that still wait for a commit fail with an unknown outcome.
    case stop
}
