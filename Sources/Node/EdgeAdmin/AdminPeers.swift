import EdgeServer
import EdgeTypes
import Foundation
import HTTPCalls
import Hummingbird
import NodeRuntime
import OutboundHTTP

/// Calls the admin API of every running node, for an operator who has reached only this one.
struct AdminPeers {
    /// The routes that do one node's part of a request about the cluster.
    enum Route: String {
        case stop = "/v1/node/stop"
        case balance = "/v1/node/balance"
        case committed = "/v1/node/committed"
        case holdings = "/v1/node/holdings"
        case status = "/v1/status"
        case verdict = "/v1/node/verdict"
    }

    struct Failure: Error, CustomStringConvertible {
        let description: String
        /// Nil if the peer has not replied.
        var status: Int?
    }

    static let timeoutMs: Int64 = 10_000
    private static let sampleSize = 32
    private static let sampleTimeoutMs: Int64 = 2_000
    private let runner: NodeRunner
    private let peers: [ClusterNode]

    init(_ runner: NodeRunner) throws {
        guard runner.cluster != nil else {
            throw AdminProblem(
                status: .notFound, code: "no-cluster",
                detail: "this is a single node, not a cluster")
        }
        self.runner = runner
        peers = Self.running(runner)
    }

    /// The other members that gossip considers running.
    static func running(_ runner: NodeRunner) -> [ClusterNode] {
        guard let cluster = runner.cluster else { return [] }
        let plan = cluster.plan
        return plan.nodes.indices.filter { number in
            let state = cluster.view.state(number)
            return number != plan.own && (state == .alive || state == .suspect)
        }.map { plan.nodes[$0] }
    }

    /// Sends each peer the body for its name, and runs `own` for this node meanwhile.
    ///
    /// - Parameter consequence: ends the error, which names each node that failed.
    /// - Returns: the replies by node name.
    func call<Body: Encodable & Sendable, Reply: Decodable & Sendable>(
        _ route: Route, orElse consequence: String, body: (String) -> Body,
        own: (Body) async throws -> Reply
    ) async throws -> [String: Reply] {
        AdminDeadline.allow(waitMs: Self.timeoutMs)
        let calls = peers.map { peer -> Task<Reply, any Error> in
            let body = body(peer.name)
            return Task { try await post(body, to: route, of: peer) }
        }
        var replies = [runner.options.name: try await own(body(runner.options.name))]
        var failures: [String] = []
        for (peer, call) in zip(peers, calls) {
            do {
                replies[peer.name] = try await call.value
            } catch {
                failures.append("\(peer.name) (\(error))")
            }
        }
        guard failures.isEmpty else {
            throw AdminProblem(
                status: .conflict, code: "peers-failed",
                detail: "cannot call the admin API of \(failures.joined(separator: ", ")); "
                    + consequence)
        }
        return replies
    }

    /// The replies of the first running nodes by name, so every node asks the same ones. A peer that
    /// fails, is slow or lacks the route is left out, and this node stands in if all are.
    func sample<Reply: Decodable & Sendable>(_ route: Route, own: () async throws -> Reply)
        async throws -> [Reply]
    {
        AdminDeadline.allow(waitMs: Self.sampleTimeoutMs)
        let name = runner.options.name
        let chosen = Set((peers.map(\.name) + [name]).sorted().prefix(Self.sampleSize))
        let calls = peers.filter { chosen.contains($0.name) }.map { peer in
            Task<Reply, any Error> {
                try await post(
                    [String: String](), to: route, of: peer, timeoutMs: Self.sampleTimeoutMs)
            }
        }
        var replies: [Reply] = []
        for call in calls { if let reply = try? await call.value { replies.append(reply) } }
        if chosen.contains(name) || replies.isEmpty { replies.append(try await own()) }
        return replies
    }

    func get<Reply: Decodable>(_ route: Route, of peer: ClusterNode, timeoutMs: Int64) async throws
        -> Reply
    {
        try await send(nil, to: route, of: peer, timeoutMs: timeoutMs)
    }

    private func post<Reply: Decodable>(
        _ body: some Encodable, to route: Route, of peer: ClusterNode,
        timeoutMs: Int64 = AdminPeers.timeoutMs
    ) async throws -> Reply {
        try await send(Array(JSONEncoder().encode(body)), to: route, of: peer, timeoutMs: timeoutMs)
    }

    private func send<Reply: Decodable>(
        _ body: [UInt8]?, to route: Route, of peer: ClusterNode, timeoutMs: Int64
    ) async throws -> Reply {
        let address = peer.address(peer.admin)
        let reply = try await exchange(
            route.rawValue, with: peer, body: body, timeoutMs: timeoutMs, replyLimitBytes: 8 << 20)
        guard reply.isSuccess else {
            throw Failure(description: "\(address) replied \(reply.status)", status: reply.status)
        }
        let json = try JSONSerialization.jsonObject(with: Data(reply.body))
        guard let read = RecordReader.read(Reply.self, from: json) else {
            throw Failure(description: "the reply of \(address) is not that of a node")
        }
        return read
    }

    /// Sends a request with a ticket for its path, and returns the reply whatever its status is.
    func exchange(
        _ path: String, query: String? = nil, method: String? = nil, with peer: ClusterNode,
        body: [UInt8]?, actor: String? = nil, timeoutMs: Int64, replyLimitBytes: Int
    ) async throws -> HTTPReply {
        let address = peer.address(peer.admin)
        guard let url = OutboundURL(runner.options.adminScheme + address + path),
            let ticket = PeerTicket.route(path, node: peer.name).make(runner)
        else { throw Failure(description: "\(address) is not a valid address") }
        let poster = try HTTPPoster(
            url, timeoutMs: timeoutMs, replyLimitBytes: replyLimitBytes,
            authorities: runner.options.clusterAuthority)
        var headers = [("Authorization", "Bearer \(ticket)"), ("Connection", "close")]
        if body != nil { headers.append(("Content-Type", "application/json")) }
        if let actor { headers.append(("X-Actor", actor)) }
        return try await poster.call(
            path + (query.map { "?" + $0 } ?? ""), method: method, body: body, headers: headers)
    }
}
