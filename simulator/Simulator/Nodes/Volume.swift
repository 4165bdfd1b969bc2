import EdgeTypes

/// A disk that can be taken out of a node, with what is known about its data directory.
struct Volume {
    var disk: VirtualDisk
    var notes = Notes()

    /// Where a shard's log ended when a process opened it.
    struct Opening {
        /// Of the configuration that it was opened from.
        var epoch: UInt32
        var last: UInt64
    }

    struct Notes {
        // What a server keeps in a file of the directory.
        /// Shards whose log the store has contradicted.
        var short: Set<ShardID> = []
        /// Shards that may have lost entries and are not quarantined yet.
        var accepted: Set<ShardID> = []
        /// Shards that were opened and have not been compared with the store since.
        var unverified: [ShardID: Opening] = [:]

        // The truth, for the oracle only.
        /// The processes that have run on the directory.
        var boots: Set<UInt64> = []
        /// Of a backup: the processes that were running when it was made, with their records then.
        var unfinished: [UInt64: [SoleRecord]] = [:]
    }
}
