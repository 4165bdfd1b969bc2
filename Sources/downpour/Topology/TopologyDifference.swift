import CLIShared
import EdgeAdmin
import Foundation
import TopologyFiles

/// What a topology file would change, in the file's own terms.
struct TopologyDifference {
    /// Nil if the node keeps no applied file, or one of a later release.
    private(set) var changes: [String]?
    private(set) var followUps: [String] = []
    let removals: [String]
    private let origin: String

    init(from old: TopologyFile, to file: TopologyFile) {
        changes = TopologyOutline(old).changes(to: TopologyOutline(file))
        removals = Set(old.addresses.map(\.node)).subtracting(file.addresses.map(\.node)).sorted()
        origin = "the file of --from"
    }

    init(from cluster: RunningCluster, to file: TopologyFile) async throws {
        origin = "the applied topology (version \(cluster.version))"
        guard let document = try await TopologyDocument(cluster.client) else {
            removals = Set(cluster.wanted.joined()).subtracting(file.addresses.map(\.node)).sorted()
            return
        }
        changes = try? document.outline().changes(to: TopologyOutline(file))
        removals = document.removals(by: file)
        followUps = document.followUps(for: file)
        if !document.isRecorded {
            followUps.append(
                "check the weights: no applied file is recorded, so the node's own file was compared"
            )
        }
    }

    var text: String {
        var lines = ["the file cannot be compared with \(origin): the node runs another release"]
        if let changes {
            lines = [changes.isEmpty ? "no change to \(origin)" : "changes to \(origin):"]
            lines += changes.map { "  " + $0 }
        }
        if !removals.isEmpty {
            lines.append(
                "this removes \(removals.joined(separator: ", ")). Keep each one's data directory until "
                    + "every database backup that you might restore is newer than the removal")
        }
        if !followUps.isEmpty {
            lines +=
                ["`topology apply` does not do these steps for you:"]
                + followUps.map { "  ! " + $0 }
        }
        return lines.joined(separator: "\n")
    }

    /// Fields for a command's JSON document.
    var fields: [String: Any] {
        ["changes": changes ?? NSNull(), "removals": removals, "followUps": followUps]
    }
}

extension TopologyDocument {
    /// Nil if the node has none, because it runs without an arbiter.
    init?(_ client: AdminClient) async throws {
        let reply = try await client.send(AdminAPI.topologyDocument)
        guard reply.status != 404 else { return nil }
        self = try client.checked(reply).read()
    }
}
