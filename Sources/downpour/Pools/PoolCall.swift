import ArgumentParser
import CLIShared
import EdgeAdmin
import EdgeMachine
import EdgeTypes
import Foundation
import Pools

/// Calls the route of a `PoolCommand`, and prints the reply for people.
package struct PoolCall {
    private let declaration: PoolDeclaration
    private let options: AdminOptions
    private var endpoint: CommandEndpoint
    private var idempotencyKey: String?
    private var values = PoolValues()

    /// - Parameter texts: the values of the command's arguments, by their keys.
    package init(_ declaration: PoolDeclaration, _ texts: [String: String], _ options: AdminOptions)
        throws
    {
        self.declaration = declaration
        self.options = options
        endpoint = CommandEndpoint(declaration.spec.route)
        for argument in declaration.arguments {
            guard let text = texts[argument.key] else { continue }
            switch declaration.place(of: argument) {
            case .path: endpoint = endpoint.at(text)
            case .query: endpoint = endpoint.with(argument.key, text)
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
            await LayoutWarnings.warnOfSlices(
                created: values.body, isRain: declaration.spec.group == "rain", options.client)
        }
        if declaration.spec.reply == .ok { return options.done(answer) }
        options.show(
            declaration.spec.name == PoolCommand.orderInfo.spec.name
                ? Self.withDueOnOneLine(answer) : answer)
    }

    /// The node's reply, whatever its status.
    ///
    /// - Parameter cursor: selects a page of a listing.
    package func send(cursor: String? = nil) async throws -> Answer<RawReply> {
        let hasBody = !declaration.arguments(in: .body).isEmpty
        return try await options.client.send(
            cursor.map { endpoint.with("count", 1_000).with("cursor", $0) } ?? endpoint,
            hasBody ? values.body : nil, key: idempotencyKey)
    }

    /// The names in all pages of a listing. `page` sends the request for one cursor.
    package func allNames(_ page: (String) async throws -> Answer<RawReply>) async throws
        -> [String]
    {
        var (cursor, names) = ("0", [String]())
        repeat {
            let answer = try await options.client.checked(page(cursor))
            guard let pair = answer.body as? [Any], pair.count == 2, let next = pair[0] as? String
            else { throw Exit.unreachable }
            names += pair[1] as? [String] ?? []
            cursor = next
        } while cursor != "0"
        return names
    }

    private func listAllPages() async throws {
        let names = try await allNames { try await send(cursor: $0) }
        if options.json {
            let data = try JSONSerialization.data(withJSONObject: names)
            Console.say(String(decoding: data, as: UTF8.self))
        } else {
            for name in names { Console.say(name) }
        }
    }

    /// Puts an order's due payments on one line. `--json` prints `text`, which is unchanged.
    private static func withDueOnOneLine(_ answer: Answer<RawReply>) -> Answer<RawReply> {
        guard let due = answer.rows("due") else { return answer }
        var (changed, fields) = (answer, answer.object)
        let parts = due.map { "\($0["payment"] ?? "?") (\($0["fen"] ?? "?") fen)" }
        fields["due"] = parts.isEmpty ? "-" : parts.joined(separator: ", ")
        changed.body = fields
        return changed
    }
}
