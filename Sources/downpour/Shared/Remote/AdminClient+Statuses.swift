import EdgeAdmin
import HTTPCalls

extension AdminClient {
    /// A node's status, and the JSON that it was read from.
    package typealias Received = (status: NodeStatus, json: String)

    private enum StatusReply {
        case received(Received)
        case tokenRejected
        case silent
    }

    /// By name. A member that does not reply soon is missing.
    package func statuses(of cluster: ClusterReply) async -> [String: Received] {
        await survey(cluster).replies
    }

    /// The `statuses`, and the members that have rejected the token.
    package func survey(_ cluster: ClusterReply) async
        -> (replies: [String: Received], rejecting: Set<String>)
    {
        await withTaskGroup(of: (String, StatusReply).self) { group in
            for member in cluster.nodes where member.state == "alive" {
                group.addTask { (member.name, await status(of: member, in: cluster)) }
            }
            var (replies, rejecting) = ([String: Received](), Set<String>())
            for await (name, reply) in group {
                switch reply {
                case .received(let received): replies[name] = received
                case .tokenRejected: rejecting.insert(name)
                case .silent: break
                }
            }
            return (replies, rejecting)
        }
    }

    /// True if `--admin` is not the address that the cluster has for its node, as with a port-forward.
    /// The other nodes' addresses may then be out of reach.
    package func isForwarded(to cluster: ClusterReply) -> Bool {
        cluster.nodes.contains { $0.name == cluster.node && peer($0).base != base }
    }

    /// A client that reaches a member through the node at `--admin`; nil if that does not work.
    package func relay(to member: ClusterReply.Member) async -> AdminClient? {
        await relayedStatus(of: member) == nil ? nil : relaying(to: member)
    }

    private func relaying(to member: ClusterReply.Member) -> AdminClient {
        var client = self
        client.relayedTo = member.name
        return client
    }

    /// A node of an earlier release ignores the header, and replies for itself.
    private func relayedStatus(of member: ClusterReply.Member) async -> Received? {
        let request = try? relaying(to: member).request(
            AdminAPI.status, json: nil, timeoutSeconds: 5)
        guard let request, case .received(let received) = await Self.status(from: request),
            received.status.name == member.name
        else { return nil }
        return received
    }

    private func status(of member: ClusterReply.Member, in cluster: ClusterReply) async
        -> StatusReply
    {
        let client = member.name == cluster.node ? self : peer(member)
        let mayOnlyRead = member.name != cluster.node && !client.isPrivate
        var direct = StatusReply.silent
        if let request = try? Self.request(
            client.url(AdminAPI.status), timeoutSeconds: 3, mayOnlyRead: mayOnlyRead)
        {
            direct = await Self.status(from: request)
        }
        guard case .silent = direct, member.name != cluster.node, isForwarded(to: cluster) else {
            return direct
        }
        return await relayedStatus(of: member).map { .received($0) } ?? .silent
    }

    private static func status(from request: HTTPCall) async -> StatusReply {
        guard let answer = await Answer<NodeStatus>(to: request) else { return .silent }
        if answer.status == 401, request.headers.contains(where: { $0.0 == "Authorization" }) {
            return .tokenRejected
        }
        guard answer.status == 200, let status = try? answer.read() else { return .silent }
        return .received((status, answer.text))
    }
}
