extension Command<Void> {
    /// `PING`: tests a connection.
    public static func ping() -> Self {
        Self(Request("PING", .readOnly))
    }
}

extension Command<String> {
    /// `INFO`: facts about one of the nodes, as lines of `key:value`.
    public static func info(section: String? = nil) -> Self {
        Self(Request("INFO", .readOnly).with(section)) { try $0.text() }
    }
}

extension Command<Int64> {
    /// `TIME`: the clock of one of the nodes.
    public static func timeMs() -> Self {
        Self(Request("TIME", .readOnly)) { reply in
            guard let seconds = UInt32(try reply[0].text()),
                let micros = UInt32(try reply[1].text())
            else { throw reply.unexpected("seconds and microseconds") }
            return Int64(seconds) * 1_000 + Int64(micros / 1_000)
        }
    }
}

extension Command<[NodeInfo]> {
    /// `NODES`: lists the cluster's nodes.
    public static func nodes() -> Self {
        Self(Request("NODES", .readOnly)) { try $0.array().map(NodeInfo.init) }
    }
}

extension Command<[ShardInfo]> {
    /// `SHARDS`: shows which node serves each shard.
    public static func shards() -> Self {
        Self(Request("SHARDS", .readOnly)) { try $0.array().map(ShardInfo.init) }
    }
}

extension Command<ShardInfo> {
    /// `SHARDS`: shows the shard that serves a user in a rain or a sale.
    public static func shard(of id: String, user: String, region: String? = nil) -> Self {
        let command = Request("SHARDS", .readOnly).with(id).with(user).option("REGION", region)
        return Self(command) { try ShardInfo($0) }
    }
}

/// A node of the cluster.
public struct NodeInfo: Hashable, Sendable {
    public let name: String
    public let state: String
    /// The node's address for back ends.
    public let resp: String?
    public let http: String?
    /// Nil for a node that is not part of a cluster.
    public let region: String?
    /// The node's address for phones, as `GET /v1/nodes` lists it.
    public let publicURL: String?
    /// True if the node should get traffic. For a node that is not part of a cluster: if it is alive.
    public let isServing: Bool
    /// The complete reply, for the fields that have no property.
    public let reply: Reply

    init(_ reply: Reply) throws {
        name = try reply["name"].text()
        state = try reply["state"].text()
        resp = try reply["resp"].optional?.text()
        http = try reply["http"].optional?.text()
        region = try reply["region"].optional?.text()
        publicURL = try reply["public"].optional?.text()
        isServing =
            try reply["serving"].optional.map { try $0.integer() == 1 } ?? (state == "alive")
        self.reply = reply
    }
}

/// A shard, and the node that serves it.
public struct ShardInfo: Hashable, Sendable {
    public let shard: Int
    public let node: String?
    public let resp: String?
    public let http: String?

    init(_ reply: Reply) throws {
        shard = try reply["shard"].count()
        node = try reply["node"].optional?.text()
        resp = try reply["resp"].optional?.text()
        http = try reply["http"].optional?.text()
    }
}
