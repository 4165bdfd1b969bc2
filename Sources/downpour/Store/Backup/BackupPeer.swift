import ArgumentParser
import CLIShared
import EdgeAdmin
import Foundation
import HTTPCalls

/// A node's admin API, as a backup uses it.
struct BackupPeer: Sendable {
    /// Nil for a single node.
    let name: String?
    let client: AdminClient

    var label: String {
        name.map { "node \($0) \(client.relayedTo == nil ? "at" : "through") \(client.base)" }
            ?? client.base
    }

    /// The body of a successful reply.
    func call<Body, Reply>(
        _ endpoint: Endpoint<Body, Reply>, _ body: Body? = nil, timeoutSeconds: Double = 60
    ) async throws -> Data {
        let json = try body.map { try JSONEncoder().encode($0) }
        let request = try client.request(endpoint, json: json, timeoutSeconds: timeoutSeconds)
        guard let reply = try? await request.send() else {
            throw BackupFailure("no reply from \(label)", Exit.unreachable, isTransient: true)
        }
        let (status, data) = (reply.status, Data(reply.body))
        if status == 200 { return data }
        let problem = try? JSONSerialization.jsonObject(with: data) as? [String: Any]
        let detail = "\(label): \(problem?["detail"] as? String ?? "status \(status)")"
        switch status {
        case 401, 403: throw BackupFailure(detail, Exit.refused)
        case 409, 410: throw BackupFailure(detail, Exit.tryLater)
        case 503: throw BackupFailure(detail, Exit.tryLater, isTransient: true)
        default: throw BackupFailure(detail, Exit.unreachable)
        }
    }

    /// A `GET`, which is repeated twice after a failure that may pass.
    func download<Reply>(_ endpoint: Endpoint<Never, Reply>) async throws -> Data {
        for _ in 0..<2 {
            do {
                return try await call(endpoint)
            } catch let failure as BackupFailure where failure.isTransient {
                try await Task.sleep(for: .milliseconds(500))
            }
        }
        return try await call(endpoint)
    }

    func decode<Reply: Decodable>(_ type: Reply.Type, _ data: Data) throws -> Reply {
        guard let reply = try? JSONDecoder().decode(type, from: data) else {
            throw BackupFailure("\(label) sent a reply that cannot be read", Exit.unreachable)
        }
        return reply
    }

    /// Runs `body` for all peers at once, and waits for all of them even if one fails.
    ///
    /// - Returns: the results in the order of `peers`.
    @discardableResult
    static func all<Reply: Sendable>(
        _ peers: [BackupPeer], _ body: @escaping @Sendable (BackupPeer) async throws -> Reply
    ) async throws -> [Reply] {
        var results: [Result<Reply, any Error>] = []
        for task in peers.map({ peer in Task { try await body(peer) } }) {
            results.append(await task.result)
        }
        return try results.map { try $0.get() }
    }
}

/// The nodes that a backup reaches: the one at `--admin`, and the others of its cluster.
struct BackupPeers {
    private(set) var present: [BackupPeer]
    /// The names of the nodes that did not reply.
    private(set) var absent: [String] = []

    /// - Parameter overrides: admin URLs by node, in place of those that the cluster has.
    init(_ first: AdminClient, overrides: [String: String]) async throws {
        let cluster = try await first.clusterIfAny()
        let (nodes, own) = (cluster?.nodes ?? [], cluster?.node)
        present = [BackupPeer(name: own, client: first)]
        let names = nodes.map(\.name)
        if let unknown = overrides.keys.sorted().first(where: { !names.contains($0) }) {
            throw BackupFailure("--peer: the cluster has no node \(unknown)", ExitCode(64))
        }
        let mayRelay = cluster.map(first.isForwarded) ?? false
        let others = nodes.filter { $0.name != own }
        let searches = others.map { node in
            Task { try await Self.reach(node, from: first, at: overrides[node.name], mayRelay) }
        }
        for (node, search) in zip(others, searches) {
            if let peer = try await search.value {
                present.append(peer)
            } else {
                absent.append(node.name)
            }
        }
    }

    /// Nil if the node does not reply, neither at its own address nor through the first node.
    private static func reach(
        _ node: ClusterReply.Member, from first: AdminClient, at override: String?, _ mayRelay: Bool
    ) async throws -> BackupPeer? {
        let direct = BackupPeer(
            name: node.name, client: override.map(AdminClient.init) ?? first.peer(node))
        let isAllowed = try override != nil || first.maySendToken(to: direct.client)
        if isAllowed, try await direct.client.replies(withinSeconds: 5) { return direct }
        if mayRelay, override == nil, let client = await first.relay(to: node) {
            return BackupPeer(name: node.name, client: client)
        }
        guard !isAllowed, node.state == "alive" else { return nil }
        throw BackupFailure(
            "DOWNPOUR_ADMIN_TOKEN would go to \(direct.label) without TLS. To allow that, use "
                + "--admin \(direct.client.base); or give each node's URL with --peer",
            Exit.configuration)
    }
}
