/// How users' requests reach a node.
public struct Entrance: Sendable, Hashable {
    public enum Via: String, Sendable, Hashable, CaseIterable {
        case resp, http, websocket
    }

    public enum Connections: Sendable, Hashable {
        /// `standardConnections` for the cluster, and at least one for each node.
        case standard
        /// Connections from proxies or back ends, which users share. RESP pipelines on them; HTTP
        /// has one request at a time on each, and further requests wait in the proxy.
        case perNode(Int)
        /// Each user has a connection. A WebSocket is open before the crowd arrives; the others
        /// are opened for the one request.
        case each
    }

    public var via = Via.resp
    public var connections = Connections.standard
    /// True if the node verifies a token (HS256) for each HTTP request.
    public var hasTokens = false
    public var hasTLS = false

    public static let standardConnections = 50
    /// Connections to each node on which back ends report payments and publish room events.
    public static let backEndConnections = 4

    /// About how many pipelined RESP requests a node takes from one connection in one turn.
    public static let requestsPerTurn = 100

    public init(
        via: Via = .resp, connections: Connections = .standard, hasTokens: Bool = false,
        hasTLS: Bool = false
    ) {
        self.via = via
        self.connections = connections
        self.hasTokens = hasTokens
        self.hasTLS = hasTLS
    }

    /// True if each request opens a connection.
    public var connectsForEachRequest: Bool { connections == .each && via != .websocket }

    var problem: String? {
        if via == .resp, hasTokens { return "RESP has no tokens; use via: http or websocket" }
        if via == .websocket, !hasTokens {
            return "a WebSocket needs a token; remove tokens: false"
        }
        if via == .websocket, connections != .each {
            return "a WebSocket belongs to one user; use connections: each"
        }
        return nil
    }

    /// For example "HTTP with tokens, 64 connections to each node".
    public func text(connectionsPerNode: Int?) -> String {
        let name = via == .websocket ? "WebSocket" : via.rawValue.uppercased()
        let extras = (hasTokens ? ["tokens"] : []) + (hasTLS ? ["TLS"] : [])
        let sockets = connectionsPerNode.map {
            $0 == 1 ? "1 connection to each node" : "\($0) connections to each node"
        }
        return name + (extras.isEmpty ? "" : " with " + extras.joined(separator: " and ")) + ", "
            + (sockets ?? "a connection for each user")
    }
}
