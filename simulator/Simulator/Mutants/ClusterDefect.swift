/// Bugs that show only when a cluster's nodes change or fail, or when its database goes back in time.
public enum ClusterDefect: Sendable, CaseIterable {
    /// An acknowledgement gives all its shards the highest of their sequences.
    case positionsMerged
    /// A node that has said goodbye counts as leaving after its restart too.
    case returnIgnored
    /// Nodes give a restored arbiter the shards' configurations, but neither nodes nor topology.
    case topologyNotReported
    /// A restored store is fed without the disks of removed nodes.
    case removedDisksSkipped
    /// A restored store takes an entry that skips sequences, although it lacks earlier ones.
    case jumpUnchecked
    /// The audit takes the longest log for the one that continued after a crash of all members.
    case longestLogContinues
    /// A node whose disk or memory is full says so, but transfers no shard.
    case fullNodeKeepsShards
    /// A node that is cut off drops its backups before they take over.
    case minorityDoesNotWait
    /// The test before a takeover or a drop succeeds at an arbiter that takes no writes.
    case probeOnlyReads
    /// A proposal stays open although it has certainly failed and its peer is back.
    case nothingWithdrawn
    /// An attempt whose outcome is unknown counts as failed, so its proposal is withdrawn.
    case unknownTakenForFailed
    /// A primary gets leases again before the cores have withdrawn their takeovers.
    case withdrawalNotAwaited
    /// A slow or unsteady node stops leading, but stays a backup.
    case slowBackupStays
    /// A node takes its peers for fast and steady, whatever they report.
    case peersNotCompared
    /// No node proves the store.
    case storeNotProved
    /// A node reports that its rows go to another server, but keeps its connections.
    case connectionsStay
    /// A node frees what its writer was told, without waiting for a proof.
    case unprovedEntriesFreed
    /// The nodes accept another server without the votes of those that do not run.
    case silentVotersSkipped
    /// A node forgets at a restart which servers it has renounced.
    case promiseNotPersisted
    /// A node uses any server that accepts itself.
    case renouncedServerUsed
    /// A node votes for a server that lacks decisions of the arbiter.
    case olderCopyTrusted
    /// A node votes for a server that lacks entries.
    case olderStoreTrusted
    /// A node counts the offer of one that has long been silent.
    case oldOffersTrusted
    /// A node that can still use its server does not vote with those that have renounced it.
    case ballotIgnored
}
