import CLIShared
import EdgeJournal
import EdgeStores
import Foundation

/// `manifest.json`: what a backup consists of. It is written last, so a backup without it is partial.
package struct BackupManifest: Codable {
    struct Node: Codable {
        let name: String
        /// The folder with the copy of the node's data directory.
        let folder: String
        let release: String
    }

    struct Store: Codable {
        let file: String
        let engine: StoreEngine
        let schema: Int
        /// True for a node's default store, which is restored into its data directory.
        let isInDataDirectory: Bool
        /// The nodes that use it.
        var nodes: [String]
        /// True if the file has only the arbiter and the store's position: see `SeparateStore`.
        let isLeftOut: Bool?

        var isCompressed: Bool { file.hasSuffix(ZstdFile.suffix) }
    }

    package struct File: Codable {
        /// Relative to the backup's directory.
        let path: String
        let bytes: UInt64
        let sha256: String
    }

    /// 1 unless a store is compressed or left out, so that earlier releases read what they can.
    let version: Int
    /// In hexadecimal.
    let id: String
    /// When the nodes were paused, in ISO 8601.
    let time: String
    /// Nil for a single node.
    let cluster: String?
    let shards: Int
    let nodes: [Node]
    /// Nodes that were down and held no shard.
    let absentNodes: [String]
    let stores: [Store]
    var files: [File] = []

    static let currentVersion = 2
    package static let name = "manifest.json"
    /// Has the manifest's own checksum, in the form of `sha256sum`.
    static let checksumName = "manifest.sha256"
    /// The folders in the copy of a data directory.
    static let nodeFolders = ["journal", "snapshots"]
    /// The folder with the ledger's export files of all nodes.
    static let exportsFolder = "exports"

    var bytes: UInt64 { files.reduce(0) { $0 &+ $1.bytes } }

    var hasExports: Bool { files.contains { $0.path.hasPrefix(Self.exportsFolder + "/") } }

    var summary: String {
        let source = cluster.map { "cluster \($0)" } ?? "a single node"
        return "backup \(id) of \(source) as of \(time): "
            + nodes.map(\.name).joined(separator: ", ")
            + "; \(shards) shards, \(files.count) files, "
            + "\(Figures.grouped(Int64(clamping: bytes))) bytes"
    }

    /// The fields that `--json` prints.
    var document: [String: Any] {
        [
            "id": id, "time": time, "cluster": cluster.map { $0 as Any } ?? NSNull(),
            "shards": shards,
            "nodes": nodes.map(\.name), "absentNodes": absentNodes, "files": files.count,
            "bytes": bytes,
        ]
    }

    /// Prints a command's result.
    func show(json: Bool, _ lines: [String], _ fields: [String: Any]) throws {
        guard json else { return Console.say(([summary] + lines).joined(separator: "\n")) }
        let data = try JSONSerialization.data(
            withJSONObject: document.merging(fields) { $1 },
            options: [.sortedKeys, .withoutEscapingSlashes])
        Console.say(String(decoding: data, as: UTF8.self))
    }

    /// Completes a backup.
    func write(to folder: TargetFolder) throws {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
        let data = try encoder.encode(self)
        try folder.write(Self.checksumName, Self.checksum(of: data))
        try folder.commit(Self.name, data)
    }

    static func checksum(of manifest: Data) -> Data {
        var digest = FileDigest()
        manifest.withUnsafeBytes { digest.add($0) }
        return Data("\(digest.sha256)  \(name)\n".utf8)
    }

    /// True for a relative path that cannot leave its directory.
    static func isPlain(_ path: String) -> Bool {
        !path.utf8.contains(0)
            && path.utf8.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
                .allSatisfy { $0.first.map { $0 != UInt8(ascii: ".") } ?? false }
    }
}
