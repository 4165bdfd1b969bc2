public import EdgeCluster
import EdgeTypes

/// A record as a data directory keeps it: `CheckedJSON` with the keys and values that etcd would have.
extension ArbiterRecord {
    public static let fileName = "arbiter-copy"

    public func fileBytes() throws -> [UInt8] {
        var facts = ClusterFacts()
        facts.forgotten = forgotten
        return try CheckedJSON.encode(EtcdRecords.keys(of: self, facts), Self.fileName)
    }

    /// - Throws: if the file is damaged, or has another format.
    public init(fileBytes bytes: [UInt8]) throws {
        let keys = try CheckedJSON.decode([String: String].self, bytes, Self.fileName)
        var mirror = EtcdMirror()
        try mirror.take(keys.mapValues { EtcdEntry(value: $0, revision: 0) })
        self = try mirror.record()
    }
}
