import EdgeStores

/// A node's reply when a backup begins.
package struct BackupSource: Codable, Sendable {
    package struct Store: Codable, Sendable {
        package let engine: StoreEngine
        /// Equal on all nodes that share the store.
        package let identity: String
        package let schema: Int
        /// True for the default store, `store.sqlite` in the data directory.
        package let isInDataDirectory: Bool
        /// True if its rows are left out, as was asked. Nil from a release that cannot do that.
        package let isLeftOut: Bool?
    }

    package let node: String
    /// Nil for a single node.
    package let cluster: String?
    package let shards: Int
    package let release: String
    package let hasArbiter: Bool
    package let store: Store?
}

/// A node's reply when it has fixed its view of the store.
package struct BackupMembers: Codable, Sendable {
    /// The nodes that hold a copy of a shard according to the arbiter; empty without an arbiter.
    package let members: [String]
}

/// The files that a node contributes. They are downloaded by their index in the list.
package struct BackupListing: Codable, Sendable {
    package struct File: Codable, Sendable {
        /// Relative to the data directory, or to the directory of exports.
        package let path: String
        package let bytes: UInt64
    }

    package let files: [File]
    /// The ledger's export files, whose indexes follow those of `files`. Nil from an earlier release.
    package let exports: [File]?
}
