import ArgumentParser
import CLIShared
import EdgeMachine
import EdgeTypes
import Foundation
import Pools

/// Calls the route of a `PoolCommand`, and prints the reply for people.
package struct PoolCall {
    private let declaration: PoolDeclaration
    private let options: AdminOptions
    private var path: String
    private var query: [String] = []
    private var idempotencyKey: String?
    private var values = PoolValues()

    /// - Parameter texts: the values of the command's arguments, by their keys.
    package init(_ declaration: PoolDeclaration, _ texts: [String: String], _ options: AdminOptions)
        throws
    {
        self.declaration = declaration
        self.options = options
        path = declaration.spec.route.path
        for argument in declaration.arguments {
            guard let text = texts[argument.key] else { continue }
            switch declaration.place(of: argument) {
            case .path: path = path.replacing("{id}", with: AdminClient.escaped(text))
            case .query: query.append("\(argument.key)=\(AdminClient.escaped(text))")
            case .header: idempotencyKey = text
            case .body where !declaration.setsTerms: values.setNormalized(argument, text)
            case .body where declaration.cleared(by: text, of: argument) != nil:
                values.setText(argument.key, text)
            // The command line shows how it has read these, since a wrong time or amount is costly.
            case .body:
                do {
                    try values.set(argument, text)
                } catch {
                    throw ValidationError("--\(argument.key): \(error)")
                }
            }
        }
    }

    package init(_ command: PoolCommand, _ texts: [String: String], _ options: AdminOptions) throws
    {
        try self.init(command.declaration, texts, options)
    }

    package func run() async throws {
        if declaration.spec.verb == "list" { return try await listAllPages() }
        if !options.json, !values.summary.isEmpty { Console.note(values.summary) }
        let answer = try await options.client.checked(send())
        if let warning = answer.string("warning"), options.json {
            Console.note("warning: " + warning)
        }
        if declaration.spec.verb == "create" {
            await LayoutWarnings.warnOfSlices(created: values.body, at: path, options.client)
        }
        if declaration.spec.reply == .ok { return options.done(answer) }
        options.show(
            declaration.spec.name == PoolCommand.orderInfo.spec.name
                ? Self.withDueOnOneLine(answer) : answer)
    }

    /// The node's reply, whatever its status.
    package func send(adding more: [String] = []) async throws -> AdminClient.Answer {
        let query = more + query
        let hasBody = !declaration.arguments(in: .body).isEmpty
        return try await options.client.send(
            declaration.spec.route.method,
            query.isEmpty ? path : "\(path)?\(query.joined(separator: "&"))",
            hasBody ? values.body : nil, key: idempotencyKey)
    }

    private func listAllPages() async throws {
        var cursor = "0"
        var names: [String] = []
        repeat {
            let page = ["count=1000", "cursor=\(AdminClient.escaped(cursor))"]
            let answer = try await options.client.checked(send(adding: page))
            guard let pair = answer.body as? [Any], pair.count == 2, let next = pair[0] as? String
            else { throw Exit.unreachable }
            names += pair[1] as? [String] ?? []
            cursor = next
        } while cursor != "0"
        if options.json {
            let data = try JSONSerialization.data(withJSONObject: names)
            Console.say(String(decoding: data, as: UTF8.self))
        } else {
            for name in names { Console.say(name) }
        }
    }

    /// Puts an order's due payments on one line. `--json` prints `text`, which is unchanged.
    private static func withDueOnOneLine(_ answer: AdminClient.Answer) -> AdminClient.Answer {
        guard var fields = answer.body as? [String: Any],
            let due = fields["due"] as? [[String: Any]]
        else { return answer }
        let parts = due.map { "\($0["payment"] ?? "?") (\($0["fen"] ?? "?") fen)" }
        fields["due"] = parts.isEmpty ? "-" : parts.joined(separator: ", ")
        return AdminClient.Answer(status: answer.status, body: fields, text: answer.text)
    }
}
