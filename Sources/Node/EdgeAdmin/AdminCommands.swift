import EdgeMachine
import EdgeMemory
import EdgeServer
import EdgeTypes
import Foundation
import Hummingbird
import JSON
import Rooms

/// The routes of the commands that are declared by a `CommandSpec`.
enum AdminCommands {
    static func add(to router: RouterGroup<BasicRequestContext>, _ runner: NodeRunner) {
        for command in RoomCommand.allCases {
            add(command.spec, to: router) {
                try await runner.ask(command.call($0, settings: runner.options.rooms))
            }
        }
        for command in DomainCommands.all {
            add(command.spec, to: router) { await runner.loops[0].ask(command, $0) }
        }
    }

    private static func add(
        _ spec: CommandSpec, to router: RouterGroup<BasicRequestContext>,
        run: @escaping @Sendable (CommandArguments) async throws -> CoreAnswer
    ) {
        router.on(RouterPath(spec.route.path), method: spec.isReadOnly ? .get : .post) {
            request, context in
            let given = try await arguments(of: spec, request, context)
            AdminAction.describe(spec, given)
            do {
                let answer = try await run(CommandArguments(spec, named: given))
                return try AdminJSON.response(answer.named(as: spec.reply))
            } catch let error as ArgumentError {
                throw AdminProblem.badRequest(error.description)
            }
        }
    }

    private static func arguments(
        of spec: CommandSpec, _ request: Hummingbird.Request, _ context: BasicRequestContext
    ) async throws -> [String: [UInt8]] {
        var given: [String: [UInt8]] = [:]
        let others = spec.arguments.filter { !spec.isInPath($0) }
        if spec.isReadOnly {
            for argument in others {
                let value = request.uri.queryParameters[argument.name[...]]
                if let value, !value.isEmpty { given[argument.name] = Array(value.utf8) }
            }
        } else {
            guard let body = try? await request.body.collect(upTo: 2 * AdminBody.limitBytes) else {
                throw AdminProblem(
                    status: .contentTooLarge, code: "too-large", detail: "the body exceeds 128 KiB")
            }
            given = try body.withUnsafeReadableBytes { try fields(of: $0, as: others) }
        }
        for argument in spec.arguments where spec.isInPath(argument) {
            guard let text = try context.parameters.require(argument.name).removingPercentEncoding
            else { throw AdminProblem.badRequest("\(argument.name) is not percent-encoded UTF-8") }
            given[argument.name] = Array(text.utf8)
        }
        return given
    }

    /// A JSON argument keeps its bytes, so that numbers and the order of keys stay as they are.
    private static func fields(
        of body: UnsafeRawBufferPointer, as arguments: [CommandSpec.Argument]
    ) throws -> [String: [UInt8]] {
        if body.isEmpty { return [:] }
        guard let object = JSONSlice(validating: body), object.isObject else {
            throw AdminProblem.badRequest("the body must be a JSON object")
        }
        var given: [String: [UInt8]] = [:]
        try object.forEachField { (key, value) throws(AdminProblem) in
            let name = String(decoding: key.bytes ?? [], as: UTF8.self)
            guard let argument = arguments.first(where: { $0.name == name }) else {
                let known = arguments.map(\.name).joined(separator: ", ")
                throw .badRequest("unknown key \(name); the keys are: \(known)")
            }
            if argument.kind == .json || value.unsigned != nil && value.text == nil {
                given[name] = Array(value.bytes)
            } else if let text = value.text?.bytes {
                given[name] = text
            } else if !value.isNull {
                let isNumber = if case .number = argument.kind { true } else { false }
                throw .badRequest("\(name) must be \(isNumber ? "a whole number" : "a string")")
            }
        }
        return given
    }

    // MARK: OpenAPI

    /// The entries under `paths`.
    static var contract: String {
        (RoomCommand.allCases.map(\.spec) + DomainCommands.all.map(\.spec)).map(path).joined()
    }

    private static func path(of spec: CommandSpec) -> String {
        var lines = [
            "\(spec.route.path):", "  \(spec.isReadOnly ? "get" : "post"):",
            "    summary: \"\(spec.help)\"",
        ]
        let inBody = spec.arguments.filter { !spec.isReadOnly && !spec.isInPath($0) }
        if inBody.count < spec.arguments.count { lines.append("    parameters:") }
        for argument in spec.arguments where spec.isReadOnly || spec.isInPath(argument) {
            let place = spec.isInPath(argument) ? "path, required: true" : "query"
            lines.append(
                "      - {name: \(argument.name), in: \(place), schema: \(schema(argument))}")
        }
        if !inBody.isEmpty {
            let required = inBody.filter { $0.isRequired && $0.kind != .request }.map(\.name)
            lines += [
                "    requestBody:", "      content:", "        application/json:",
                "          schema:", "            type: object",
                "            required: [\(required.joined(separator: ", "))]",
                "            properties:",
            ]
            lines += inBody.map { "              \($0.name): \(schema($0))" }
        }
        lines += [
            "    responses:", "      \"200\": {description: \"\(description(of: spec.reply))\"}",
            "      default: {$ref: \"#/components/responses/problem\"}",
        ]
        return lines.map { "  \($0)\n" }.joined()
    }

    private static func schema(_ argument: CommandSpec.Argument) -> String {
        let type =
            switch argument.kind {
            case .id, .label, .user, .request, .text: "type: string, "
            case .json: ""
            case .choice(let words): "enum: [\(words.joined(separator: ", "))], "
            case .number(let range): "type: integer, minimum: \(range.lowerBound), "
            }
        return "{\(type)description: \"\(argument.help)\"}"
    }

    private static func description(of reply: CommandSpec.Reply) -> String {
        let keys =
            switch reply {
            case .ok, .custom: ["ok"]
            case .value(let name): [name]
            case .array(let names), .map(let names): names
            }
        return "A JSON object with \(keys.map(JSONWriter.key).joined(separator: ", "))."
    }
}
