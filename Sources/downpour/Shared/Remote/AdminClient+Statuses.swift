import EdgeAdmin

extension AdminClient {
    /// A node's status, and the JSON that it was read from.
    package typealias Received = (status: NodeStatus, json: String)

    /// By name. A member that does not reply soon is missing.
    package func statuses(of cluster: ClusterReply) async -> [String: Received] {
        await withTaskGroup(of: (String, Received?).self) { group in
            for member in cluster.nodes where member.state == "alive" {
                group.addTask {
                    let reply =
                        member.name == cluster.node
                        ? await glance(AdminAPI.status)
                        : await peer(member).ask(AdminAPI.status, timeoutSeconds: 3)
                    guard let reply,
                        let status = try? reply.read()
                    else { return (member.name, nil) }
                    return (member.name, (status, reply.text))
                }
            }
            return await group.reduce(into: [:]) { all, one in all[one.0] = one.1 }
        }
    }
}
