import EdgeCluster
import EdgeReconciler
import EdgeTypes
import Foundation

/// The arbiter's keys in etcd. None is ever deleted.
enum EtcdKey {
    /// An `EtcdState`.
    static let state = "state"
    /// Every change writes this key, so a reader learns from it alone that there is no news.
    static let head = "head"
    /// The cluster's name and number of shards.
    static let cluster = "cluster"
    static let target = "target"
    /// The `ClusterFacts`.
    static let facts = "facts"

    static func shard(_ shard: ShardID) -> String { "shard/\(shard)" }
    static func node(_ number: Int) -> String { "node/\(number)" }
    /// The last generation to which a node has reported. Each start of the node writes it.
    static func report(_ name: String) -> String { "report/" + name }
    /// Written by a node that still uses the store's arbiter, and would follow a move.
    static func ready(_ name: String) -> String { "ready/" + name }

    static func shard(in key: String) -> ShardID? {
        key.hasPrefix("shard/") ? ShardID(key.dropFirst(6)) : nil
    }

    static func node(in key: String) -> UInt16? {
        key.hasPrefix("node/") ? UInt16(key.dropFirst(5)) : nil
    }

    /// True for the keys that hold decisions, which moves and backups copy.
    static func isContent(_ key: String) -> Bool {
        key == cluster || key == target || key == facts || shard(in: key) != nil
            || node(in: key) != nil
    }
}

/// Says whether the keys in this etcd may decide.
struct EtcdState: Codable {
    enum Phase: String, Codable {
        /// A move or a restore is writing the keys.
        case loading
        case active
    }

    static let currentFormat = 1

    var format = EtcdState.currentFormat
    /// Drawn when the keys were first written. Copies keep it.
    var identity: String
    var phase = Phase.loading
    /// Grows with each acceptance.
    var generation: Int64 = 0
    /// The id of the accepted etcd cluster.
    var accepted = ""
    /// Raft's index minus etcd's revision at the acceptance; nil if etcd does not show its index.
    ///
    /// Each revision takes an entry of Raft's log, so the difference never falls, until a restore
    /// keeps the revision and starts a new log. That reveals a restore that kept the cluster's id.
    var indexLead: Int64?
    /// Set by the first process that notices a restore, since the evidence may not last.
    var isRestored = false
}

/// The values of the arbiter's keys. Equal records have equal text, which etcd compares.
enum EtcdRecords {
    private struct Node: Codable {
        let name, region, zone, host: String
        let http, resp, bus, admin: Int
    }

    private struct Target: Codable {
        let version: Int64
        let isPaused: Bool
        let shardsAtOnce: Int
        let bytesPerSecond: Int64
        let members, previous: String
        let retired: [UInt16]
        let topology: AppliedTopology?
    }

    static func text(cluster: String, shards: Int) -> String { "\(cluster) of \(shards) shards" }

    /// `EPOCH,PRIMARY,MEMBERS,open|sealed`.
    static func text(_ row: ShardConfiguration) -> String {
        "\(row.epoch),\(ArbiterText.text(row.primary)),\(ArbiterText.members(row)),"
            + (row.isSealed ? "sealed" : "open")
    }

    static func configuration(_ shard: ShardID, _ text: String) throws -> ShardConfiguration {
        let parts = text.split(separator: ",").map(String.init)
        guard parts.count == 4, let epoch = Int64(parts[0]), ["open", "sealed"].contains(parts[3])
        else { throw invalid(text) }
        return try ArbiterText.configuration(
            shard: Int64(shard), epoch: epoch, primary: parts[1], members: parts[2],
            isSealed: parts[3] == "sealed")
    }

    static func text(_ node: ClusterNode) throws -> String {
        try json(
            Node(
                name: node.name, region: node.region, zone: node.zone, host: node.host,
                http: node.http, resp: node.resp, bus: node.bus, admin: node.admin))
    }

    static func node(_ text: String) throws -> ClusterNode {
        let node: Node = try decode(text)
        return ClusterNode(
            name: node.name, region: node.region, zone: node.zone, host: node.host,
            http: node.http, resp: node.resp, bus: node.bus, admin: node.admin)
    }

    static func text(_ target: PlacementTarget, version: Int64) throws -> String {
        try json(
            Target(
                version: version, isPaused: target.isPaused, shardsAtOnce: target.shardsAtOnce,
                bytesPerSecond: target.bytesPerSecond,
                members: PlacementTarget.text(target.members),
                previous: PlacementTarget.text(target.previous), retired: target.storedRetired,
                topology: target.topology))
    }

    static func target(_ text: String) throws -> PlacementTarget {
        let record: Target = try decode(text)
        guard let members = PlacementTarget.members(record.members),
            let previous = PlacementTarget.members(record.previous)
        else { throw invalid(text) }
        var target = PlacementTarget(members: members, previous: previous)
        target.version = record.version
        target.isPaused = record.isPaused
        target.shardsAtOnce = record.shardsAtOnce
        target.bytesPerSecond = record.bytesPerSecond
        target.storedRetired = record.retired
        target.topology = record.topology ?? AppliedTopology()
        return target
    }

    /// The keys that hold a record.
    static func keys(of record: ArbiterRecord, _ facts: ClusterFacts?) throws -> [String: String] {
        var keys: [String: String] = [:]
        keys[EtcdKey.target] = try record.target.map { try text($0, version: $0.version) }
        keys[EtcdKey.facts] = facts?.text
        for (number, node) in record.nodes.enumerated() {
            keys[EtcdKey.node(number)] = try text(node)
        }
        for (shard, row) in record.configurations { keys[EtcdKey.shard(shard)] = text(row) }
        return keys
    }

    static func state(_ text: String) throws -> EtcdState {
        struct Format: Decodable { let format: Int }
        let format = try (decode(text) as Format).format
        guard format <= EtcdState.currentFormat else {
            throw StoreError.newerSchema(
                found: format, known: EtcdState.currentFormat, path: "the arbiter in etcd")
        }
        return try decode(text)
    }

    static func json(_ value: some Encodable) throws -> String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return String(decoding: try encoder.encode(value), as: UTF8.self)
    }

    private static func decode<Record: Decodable>(_ text: String) throws -> Record {
        do { return try JSONDecoder().decode(Record.self, from: Data(text.utf8)) } catch {
            throw invalid(text)
        }
    }

    private static func invalid(_ text: String) -> StoreError {
        .badRow("a value in etcd: \(text.prefix(200))")
    }
}
