import EdgeBus
import EdgeJournal
import EdgeServer
import EdgeTypes
import Foundation
import Logging

/// Guards the first start of this release on a data directory.
///
/// This release writes formats that no release before 0.9.0 reads. So it does not begin beside such
/// a node, nor when it is asked to keep the way back to one. Later starts skip the checks: one
/// outdated node that comes back must not keep the others from restarting.
enum FirstStart {
    /// Holds the newest protocol of the last executable that wrote it.
    private static let fileName = "release"
    private static let content = "\(ProtocolVersion.newest)\n"

    /// Writes nothing. Call it before anything is written or migrated.
    ///
    /// - Throws: `ClusterError` if this node must not start.
    static func check(_ options: NodeOptions) async throws {
        guard !hasRun(in: options.dataDirectory) else { return }
        try checkCap(options)
        guard let peer = try await outdatedPeers(options).min(by: { $0.name < $1.name }) else {
            return
        }
        throw ClusterError(
            description: "node \(peer.name) is running with protocol \(peer.version), and this "
                + "release needs \(ProtocolVersion.oldestPeer) (release 0.9.0). Stop all nodes "
                + "before you start this release, or finish an upgrade to 0.9.0 first. "
                + "Nothing was changed")
    }

    /// A node starts on a full disk. Its next start then makes the checks again.
    static func finish(_ directory: JournalDirectory, _ log: Logger) {
        guard !hasRun(in: directory.path) else { return }
        do { try directory.replace(fileName, with: Array(content.utf8)) } catch {
            log.warning("cannot write the file \(fileName)", metadata: ["error": "\(error)"])
        }
    }

    private static func hasRun(in path: String) -> Bool {
        (try? String(contentsOfFile: path + "/" + fileName, encoding: .utf8)) == content
    }

    /// A lower `--protocol` is a harmless leftover, unless it still keeps a way back open.
    private static func checkCap(_ options: NodeOptions) throws {
        let cap = options.newestProtocol
        guard cap < ProtocolVersion.oldestPeer,
            let directory = try? JournalDirectory(reading: options.dataDirectory),
            max(directory.protocolFloor, directory.spoken) <= cap
        else { return }
        throw ClusterError(
            description: "--protocol \(cap) cannot keep the way back to a release before 0.9.0. "
                + "Take a backup, then remove it, or DOWNPOUR_PROTOCOL. Nothing was changed")
    }

    /// The running nodes that are too old, or that still speak an older protocol to each other.
    private static func outdatedPeers(_ options: NodeOptions) async throws
        -> [(name: String, version: UInt16)]
    {
        guard let plan = options.cluster, let keys = options.clusterKeys else { return [] }
        let places =
            plan.nodes.indices.filter { $0 != plan.own }
            .map { (host: plan.nodes[$0].host, port: plan.nodes[$0].bus) }
            + options.join.map { (host: $0.host, port: Int($0.port)) }
        return try await withThrowingTaskGroup(of: BusHello?.self) { group in
            for (host, port) in places where port > 0 {
                group.addTask { try await BusProbe.hello(host: host, port: port, keys: keys) }
            }
            var found: [(name: String, version: UInt16)] = []
            for try await case let hello? in group where hello.cluster == Text64(plan.name) {
                let version = min(hello.versions.newest, hello.agreed ?? .max)
                if version < ProtocolVersion.oldestPeer { found.append(("\(hello.name)", version)) }
            }
            return found
        }
    }
}
