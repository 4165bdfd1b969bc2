/// How many connections a database server has, from all its clients, and how many it allows.
public struct StoreConnections: Hashable, Sendable {
    public var used: Int
    /// The server's `max_connections`.
    public var limit: Int
    /// The `max_user_connections` of the nodes' account; 0 if there is none.
    public var accountLimit: Int

    public init(used: Int, limit: Int, accountLimit: Int = 0) {
        self.used = used
        self.limit = limit
        self.accountLimit = accountLimit
    }

    /// What a cluster should be allowed: for each node the reconciler, the arbiter, a background job and
    /// three for queries, events and Redis; and some for operators' commands.
    public static func needed(nodes: Int) -> Int { 6 * nodes + 20 }

    /// Nil while the server has room.
    public func warning(nodes: Int) -> String? {
        let needed = Self.needed(nodes: nodes)
        for (name, value) in [("max_connections", limit), ("max_user_connections", accountLimit)]
        where value > 0 && value < needed {
            return "the database's \(name) is \(value); raise it to at least \(needed) for "
                + (nodes == 1 ? "one node" : "\(nodes) nodes")
        }
        guard limit > 0, used >= limit - limit / 5 else { return nil }
        return "\(used) of the database's \(limit) connections are in use; raise max_connections"
            + (used < limit ? "" : ", or a node that restarts cannot connect")
    }
}
