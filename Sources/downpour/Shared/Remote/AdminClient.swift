import ArgumentParser
import EdgeAdmin
import EdgeTypes
import Foundation
import HTTPCalls
import NodeRuntime

/// Talks to a node's admin API.
package struct AdminClient: Sendable {
    /// Without a slash at its end.
    package let base: String

    /// - Parameter base: a URL, or `HOST:PORT`.
    package init(base: String) {
        let url = base.contains("://") ? base : "http://" + base
        self.base = url.hasSuffix("/") ? String(url.dropLast()) : url
    }

    /// What the node answered: JSON as Foundation reads it.
    package struct Answer {
        package let status: Int
        package let body: Any?
        package let text: String

        package init(status: Int, body: Any?, text: String) {
            (self.status, self.body, self.text) = (status, body, text)
        }

        package subscript(key: String) -> Any? { (body as? [String: Any])?[key] }
        package func integer(_ key: String) -> Int64? { (self[key] as? NSNumber)?.int64Value }
        package func string(_ key: String) -> String? { self[key] as? String }

        /// The fields as they came, so that `--json` keeps those of a later release.
        package var object: [String: Any] { body as? [String: Any] ?? [:] }

        /// Ends the command if the reply has another form.
        package func read<Reply: Decodable>(_ type: Reply.Type) throws -> Reply {
            if let reply = RecordReader.read(type, from: body) { return reply }
            Console.note("downpour: the reply is not that of a node's admin API; check --admin")
            throw Exit.unreachable
        }
    }

    package func send(
        _ method: String, _ path: String, _ body: [String: Any]? = nil, key: String? = nil,
        timeoutSeconds: Double = 30
    ) async throws -> Answer {
        try await send(
            method, path, json: body.map { try JSONSerialization.data(withJSONObject: $0) },
            key: key, timeoutSeconds: timeoutSeconds)
    }

    package func send(
        _ method: String, _ path: String, json body: Data?, key: String? = nil,
        timeoutSeconds: Double = 30
    ) async throws -> Answer {
        var request = try request(method, path, json: body, timeoutSeconds: timeoutSeconds)
        if let key { request.headers.append(("Idempotency-Key", key)) }
        guard let answer = await Self.answer(to: request) else {
            Console.note("downpour: no answer from \(base)")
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
        let reply = try? await HTTPCall.toNode(base + "/metrics", timeoutMs: 2_000).send()
        return reply?.status == 404 && reply?.header("Downpour-Node") != nil
    }

    /// What another node says of itself; nil, without a word, where it does not.
    package func ask(_ path: String, timeoutSeconds: Double) async -> Answer? {
        guard
            let request = try? Self.request(
                base + path, timeoutSeconds: timeoutSeconds, mayOnlyRead: !isPrivate),
            let answer = await Self.answer(to: request), answer.status == 200
        else { return nil }
        return answer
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
        try await require("GET", "/v1/cluster").read(ClusterReply.self)
    }

    /// Nil for a single node.
    package func clusterIfAny() async throws -> ClusterReply? {
        let reply = try await send("GET", "/v1/cluster")
        return reply.status == 404 ? nil : try checked(reply).read(ClusterReply.self)
    }

    /// Why other nodes may not have replied to `ask`; nil if the tokens do not explain it.
    package var readTokenHint: String? {
        func has(_ name: String) -> Bool { (try? Secret.read(name)) ?? nil != nil }
        guard !base.hasPrefix("https:"), has("ADMIN_TOKEN"), !has("ADMIN_READ_TOKEN") else {
            return nil
        }
        return
            "DOWNPOUR_ADMIN_TOKEN is not sent to other nodes without TLS: set DOWNPOUR_ADMIN_READ_TOKEN, too"
    }

    private static func answer(to request: HTTPCall) async -> Answer? {
        guard let reply = try? await request.send() else { return nil }
        return Answer(
            status: reply.status, body: try? JSONSerialization.jsonObject(with: Data(reply.body)),
            text: String(decoding: reply.body, as: UTF8.self))
    }

    /// A request with the operator's name and token.
    package func request(_ method: String, _ path: String, json body: Data?, timeoutSeconds: Double)
        throws
        -> HTTPCall
    {
        var request = try Self.request(base + path, timeoutSeconds: timeoutSeconds)
        request.method = method
        request.headers.append(("X-Actor", NSUserName()))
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
        if let token { request.headers.append(("Authorization", "Bearer \(token)")) }
        return request
    }

    /// Sends, and ends the command with the right exit code where the node refused.
    package func require(
        _ method: String, _ path: String, _ body: [String: Any]? = nil, key: String? = nil,
        timeoutSeconds: Double = 30
    ) async throws -> Answer {
        try checked(
            await send(method, path, body, key: key, timeoutSeconds: timeoutSeconds))
    }

    /// Ends the command with the right exit code where the node refused.
    package func checked(_ answer: Answer) throws -> Answer {
        guard !(200..<300).contains(answer.status) else { return answer }
        Console.note("downpour: \(answer.string("detail") ?? "status \(answer.status)")")
        switch answer.status {
        case 401, 403: throw Exit.refused
        case 400, 404, 409, 422: throw Exit.failed
        case 429, 503, 504: throw Exit.tryLater
        default: throw Exit.unreachable
        }
    }

    package static func escaped(_ text: String) -> String {
        text.addingPercentEncoding(
            withAllowedCharacters: .alphanumerics.union(CharacterSet(charactersIn: "-._~:")))
            ?? text
    }
}

/// Options that every operator's command has.
package struct AdminOptions: ParsableArguments {
    @Option(help: "The node's admin API: a URL, or HOST:PORT.") package var admin =
        "http://127.0.0.1:7603"
    @Flag(help: "Print one JSON document.") package var json = false

    package init() {}

    package var client: AdminClient { AdminClient(base: admin) }

    /// The answer as it came, or `field value` lines.
    package func show(_ answer: AdminClient.Answer) {
        guard !json, let fields = answer.body as? [String: Any] else {
            Console.say(answer.text)
            return
        }
        for line in ReplyText.lines(fields) { Console.say(line) }
    }

    package func done(_ answer: AdminClient.Answer) { Console.say(json ? answer.text : "OK") }
}

extension Console {
    package static func say(json document: [String: Any]) throws {
        let data = try JSONSerialization.data(
            withJSONObject: document, options: [.sortedKeys, .withoutEscapingSlashes])
        say(String(decoding: data, as: UTF8.self))
    }
}
