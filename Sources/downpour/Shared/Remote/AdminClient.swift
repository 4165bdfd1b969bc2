import ArgumentParser
import EdgeAdmin
import EdgeTypes
import Foundation
import HTTPCalls
import NodeRuntime
import Synchronization

/// Talks to a node's admin API.
package struct AdminClient: Sendable {
    /// Without a slash at its end.
    package let base: String
    /// The node to which the one at `base` passes the requests on.
    package var relayedTo: String?

    /// By list of addresses: the one that was chosen.
    private static let chosen = Mutex<[String: String]>([:])

    /// - Parameter base: a URL or `HOST:PORT`, or several with commas. With the cluster's authority,
    ///   only `http://` on loopback goes without TLS, so that a habit does not send the token in clear.
    package init(base: String) {
        let base = base.contains(",") ? Self.choose(from: base) : base
        var url = base.contains("://") ? base : "http://" + base
        if HTTPCall.clusterAuthority != nil, url.hasPrefix("http://"),
            url != base || !NodeOptions.isLoopback(URL(string: url)?.host ?? "")
        {
            url = "https" + url.dropFirst("http".count)
        }
        self.base = url.hasSuffix("/") ? String(url.dropLast()) : url
    }

    /// The first node that is ready, or else the first that replies. A command stays with that node,
    /// so that no change is sent twice.
    private static func choose(from list: String) -> String {
        if let address = chosen.withLock({ $0[list] }) { return address }
        let addresses = list.split(separator: ",").map { $0.trimmingCharacters(in: .whitespaces) }
        var replying: [String] = []
        let ready = addresses.first { address in
            let url = AdminClient(base: address).url(AdminAPI.readiness)
            let reply = try? HTTPCall.toNode(url, timeoutMs: 2_000).perform(on: CurlHandle())
            if reply != nil { replying.append(address) }
            return reply?.status == 200
        }
        let address = ready ?? replying.first ?? addresses.last ?? ""
        if replying.isEmpty {
            for other in addresses.dropLast() { Console.note("downpour: no answer from \(other)") }
        }
        chosen.withLock { $0[list] = address }
        return address
    }

    package func send<Body, Reply>(
        _ endpoint: Endpoint<Body, Reply>, _ body: Body? = nil, key: String? = nil,
        timeoutSeconds: Double? = nil
    ) async throws -> Answer<Reply> {
        try await send(
            endpoint, json: body.map { try JSONEncoder().encode($0) }, key: key,
            timeoutSeconds: timeoutSeconds)
    }

    /// The node's reply, whatever its status.
    package func send<Body, Reply>(
        _ endpoint: Endpoint<Body, Reply>, json body: Data?, key: String? = nil,
        timeoutSeconds: Double? = nil
    ) async throws -> Answer<Reply> {
        var request = try request(endpoint, json: body, timeoutSeconds: timeoutSeconds)
        if let key { request.headers.append(("Idempotency-Key", key)) }
        guard let answer = await Answer<Reply>(to: request) else {
            let hint = ", or its certificate is not from the authority in DOWNPOUR_CLUSTER_CA"
            Console.note(
                "downpour: no answer from \(base)" + (base.hasPrefix("https:") ? hint : ""))
            throw Exit.unreachable
        }
        if [401, 404, 405].contains(answer.status), await isClientListener() {
            Console.note(
                "downpour: \(base) is a node's HTTP port, which serves phones; give --admin its admin port (7603 by default)"
            )
            throw answer.status == 401
                ? Exit.refused : answer.status == 404 ? Exit.failed : Exit.unreachable
        }
        return answer
    }

    /// True if a node replies that has no `/metrics`, which the admin listener of every release has.
    private func isClientListener() async -> Bool {
        let reply = try? await HTTPCall.toNode(url(AdminAPI.metrics), timeoutMs: 2_000).send()
        return reply?.status == 404 && reply?.header("Downpour-Node") != nil
    }

    /// Sends, and ends the command with the right exit code if the node rejects the request.
    package func require<Body, Reply>(
        _ endpoint: Endpoint<Body, Reply>, _ body: Body? = nil, timeoutSeconds: Double? = nil
    ) async throws -> Answer<Reply> {
        try checked(await send(endpoint, body, timeoutSeconds: timeoutSeconds))
    }

    /// For a warning that the command can do without: nil after any failure, or after 3 s.
    package func glance<Body, Reply>(_ endpoint: Endpoint<Body, Reply>) async -> Answer<Reply>? {
        let answer = try? await send(endpoint, timeoutSeconds: 3)
        return answer?.status == 200 ? answer : nil
    }

    /// Queries another node than that of `--admin`. Returns nil, and prints nothing, if that fails.
    package func ask<Reply>(_ endpoint: Endpoint<Never, Reply>, timeoutSeconds: Double? = nil) async
        -> Answer<Reply>?
    {
        guard
            let request = try? Self.request(
                url(endpoint), timeoutSeconds: timeoutSeconds ?? endpoint.timeoutSeconds,
                mayOnlyRead: !isPrivate),
            let answer = await Answer<Reply>(to: request), answer.status == 200
        else { return nil }
        return answer
    }

    /// True if the admin API sends any reply in that time.
    package func replies(withinSeconds seconds: Double) async throws -> Bool {
        let request = try Self.request(
            url(AdminAPI.health), timeoutSeconds: seconds, mayOnlyRead: true)
        return (try? await request.send()) != nil
    }

    package func url<Body, Reply>(_ endpoint: Endpoint<Body, Reply>) -> String {
        base + endpoint.target
    }

    /// An operator who uses TLS does not send the token to other nodes without it.
    package func peer(_ member: ClusterReply.Member) -> AdminClient {
        AdminClient(base: (base.hasPrefix("https:") ? "https://" : "http://") + member.admin)
    }

    /// True if the network cannot read what is sent there, so the full admin token may be.
    package var isPrivate: Bool {
        base.hasPrefix("https:") || NodeOptions.isLoopback(URL(string: base)?.host ?? "")
    }

    package func cluster() async throws -> ClusterReply {
        try await require(AdminAPI.cluster).read()
    }

    /// Nil for a single node.
    package func clusterIfAny() async throws -> ClusterReply? {
        let reply = try await send(AdminAPI.cluster)
        return reply.status == 404 ? nil : try checked(reply).read()
    }

    /// Why other nodes may not have replied to `ask`; nil if the tokens do not explain it.
    package var readTokenHint: String? {
        func has(_ name: String) -> Bool { (try? Secret.read(name)) ?? nil != nil }
        guard !base.hasPrefix("https:"), has("ADMIN_TOKEN") || has("ADMIN_READ_TOKEN") else {
            return nil
        }
        if has("ADMIN_READ_TOKEN") {
            return Self.allowsClearText
                ? nil : "without TLS, other machines get a token only with DOWNPOUR_CLUSTER_TLS=off"
        }
        return
            "DOWNPOUR_ADMIN_TOKEN is not sent to other nodes without TLS: set DOWNPOUR_ADMIN_READ_TOKEN, too"
    }

    /// A request with the operator's name and token.
    package func request<Body, Reply>(
        _ endpoint: Endpoint<Body, Reply>, json body: Data?, timeoutSeconds: Double?
    ) throws -> HTTPCall {
        var request = try Self.request(
            url(endpoint), timeoutSeconds: timeoutSeconds ?? endpoint.timeoutSeconds)
        request.method = endpoint.method
        request.headers.append(("X-Actor", NSUserName()))
        if let relayedTo { request.headers.append((AdminAPI.relayHeader, relayedTo)) }
        request.body = body.map(Array.init)
        if body != nil { request.headers.append(("Content-Type", "application/json")) }
        return request
    }

    /// A request that bears the operator's token.
    ///
    /// - Parameter mayOnlyRead: where others may listen: the token that changes nothing, or none.
    package static func request(
        _ text: String, timeoutSeconds: Double, mayOnlyRead: Bool = false
    ) throws -> HTTPCall {
        guard let url = URL(string: text) else {
            Console.note("downpour: \(text): not a URL")
            throw ExitCode(64)
        }
        var request = HTTPCall.toNode(url.absoluteString, timeoutMs: Int(timeoutSeconds * 1_000))
        (request.replyLimitBytes, request.followsRedirects) = (.max, true)
        let full = mayOnlyRead ? nil : try Secret.read("ADMIN_TOKEN")
        let token = try full ?? Secret.read("ADMIN_READ_TOKEN")
        guard let token else { return request }
        if let problem = clearTextProblem(url) {
            if mayOnlyRead { return request }
            Console.note("downpour: a call of \(url.host ?? text) \(problem)")
            throw Exit.configuration
        }
        request.headers.append(("Authorization", "Bearer \(token)"))
        return request
    }

    /// True if the operator has said that the cluster has no TLS, with the nodes' own variable.
    static let allowsClearText = ["off", "false", "no", "0"].contains(
        ProcessInfo.processInfo.environment["DOWNPOUR_CLUSTER_TLS"]?.lowercased() ?? "")

    private static func clearTextProblem(_ url: URL) -> String? {
        guard url.scheme?.lowercased() != "https", !allowsClearText else { return nil }
        return ClearText.problem(
            [url.host ?? ""], secure: "set DOWNPOUR_CLUSTER_CA",
            plain: "set DOWNPOUR_CLUSTER_TLS=off")
    }

    /// Ends the command with the right exit code where the node refused.
    package func checked<Reply>(_ answer: Answer<Reply>) throws -> Answer<Reply> {
        guard !(200..<300).contains(answer.status) else { return answer }
        Console.note("downpour: \(answer.string("detail") ?? "status \(answer.status)")")
        switch answer.status {
        case 401, 403: throw Exit.refused
        case 400, 404, 409, 422: throw Exit.failed
        case 429, 503, 504: throw Exit.tryLater
        default: throw Exit.unreachable
        }
    }
}

/// Options that every operator's command has.
package struct AdminOptions: ParsableArguments {
    @Option(
        help:
            "A node's admin API: a URL or HOST:PORT. Of several with commas, the first that is ready."
    ) package var admin = AdminClient.localURL
    @Flag(help: "Print one JSON document.") package var json = false

    package init() {}

    package var client: AdminClient { AdminClient(base: admin) }

    /// The answer as it came, or `field value` lines.
    package func show<Reply>(_ answer: Answer<Reply>) {
        guard !json, let fields = answer.body as? [String: Any] else {
            Console.say(answer.text)
            return
        }
        for line in ReplyText.lines(fields) { Console.say(line) }
    }

    package func done<Reply>(_ answer: Answer<Reply>) { Console.say(json ? answer.text : "OK") }
}

extension Console {
    package static func say(json document: [String: Any]) throws {
        let data = try JSONSerialization.data(
            withJSONObject: document, options: [.sortedKeys, .withoutEscapingSlashes])
        say(String(decoding: data, as: UTF8.self))
    }
}
