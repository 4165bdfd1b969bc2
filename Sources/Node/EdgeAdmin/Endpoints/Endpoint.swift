import EdgeMachine
import Foundation

/// A route of the admin API, with the types of its body and its reply. The node registers it, the
/// OpenAPI document describes it, and the command line calls it.
///
/// `Body` is `Never` for a request without one.
package struct Endpoint<Body: Encodable, Reply>: Sendable {
    let operation: APIOperation
    /// How long a caller usually waits for the reply.
    package let timeoutSeconds: Double
    private var path: String
    private var query: [String] = []

    package var method: String { operation.method }
    /// The path and the query, with the values that were given.
    package var target: String { query.isEmpty ? path : path + "?" + query.joined(separator: "&") }

    init(
        _ method: String, _ path: String, _ summary: String, pathParameters: [Schema.Field] = [],
        query: [Schema.Field] = [], body: [Schema.Field] = [], reply: APIOperation.Content,
        timeoutSeconds: Double = 30
    ) {
        operation = APIOperation(
            method: method, path: path, summary: summary, reply: reply,
            pathParameters: pathParameters, query: query, body: body)
        (self.path, self.timeoutSeconds) = (path, timeoutSeconds)
    }

    /// Fills a parameter of the path: by default, the first that is still open.
    package func at(_ value: String, for name: String? = nil) -> Self {
        let opening = name.map { "{\($0)}" } ?? "{"
        guard let first = path.range(of: opening)?.lowerBound,
            let last = path[first...].firstIndex(of: "}")
        else { preconditionFailure("\(path) has no parameter for \(value)") }
        var filled = self
        filled.path.replaceSubrange(first...last, with: AdminAPI.escaped(value))
        return filled
    }

    /// Adds an argument to the query, unless it is nil.
    package func with(_ name: String, _ value: (any CustomStringConvertible)?) -> Self {
        // The endpoint of a command lists no arguments, since its `CommandSpec` does.
        precondition(operation.query.isEmpty || operation.query.contains { $0.name == name })
        guard let value else { return self }
        var longer = self
        longer.query.append(name + "=" + AdminAPI.escaped(value.description))
        return longer
    }
}

extension Endpoint where Reply: ReplyPart {
    init(
        _ method: String, _ path: String, _ summary: String, pathParameters: [Schema.Field] = [],
        query: [Schema.Field] = [], body: [Schema.Field] = [], timeoutSeconds: Double = 30
    ) {
        self.init(
            method, path, summary, pathParameters: pathParameters, query: query, body: body,
            reply: .json(Reply.schema), timeoutSeconds: timeoutSeconds)
    }
}

/// Stands for a reply that the command line has no struct for: bytes, text, or JSON that it prints
/// as it comes.
package enum RawReply {}

/// The route of a declared command. Its `CommandSpec` names its arguments and its reply's fields.
package typealias CommandEndpoint = Endpoint<CommandBody, RawReply>

extension Endpoint where Body == CommandBody, Reply == RawReply {
    package init(_ route: CommandSpec.Route) {
        self.init(route.method, route.path, "", reply: .json(.anything))
    }
}

extension AdminAPI {
    /// Percent-encodes a value for a path or a query.
    package static func escaped(_ text: String) -> String {
        text.addingPercentEncoding(
            withAllowedCharacters: .alphanumerics.union(CharacterSet(charactersIn: "-._~:")))
            ?? text
    }
}
