import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Pools
import Rooms

/// The `CommandSpec` table in the formats of Redis' `COMMAND INFO` and `COMMAND DOCS`.
struct CommandDescription {
    var isRESP3: Bool

    static let all: [CommandSpec] =
        RESPCommand.allCases.map(\.spec) + PoolCommand.allCases.map(\.spec)
        + RoomCommand.allCases.map(\.spec) + DomainCommands.all.map(\.spec)
    private static let byName = Dictionary(
        uniqueKeysWithValues: (all + all.flatMap(\.subcommands)).map { ($0.name, $0) })

    static func find(_ name: String) -> CommandSpec? { byName[name.lowercased()] }

    /// No command has keys that a client could route by.
    static func info(_ spec: CommandSpec) -> Value {
        let flags: [String] =
            switch spec.effect {
            case .local, .handshake, .read: ["readonly", "fast"]
            case .take, .release, .control, .message, .keyed, .exclusive: ["write", "fast"]
            }
        return .array([
            .text(spec.name), .integer(Int64(spec.arity)), .array(flags.map { .text($0) }),
            .integer(0), .integer(0), .integer(0), .array([.text("@\(spec.group)")]), .array([]),
            .array([]), .array(spec.subcommands.map(info)),
        ])
    }

    /// Not built as a `Value`, which has no simple strings: redis-cli aborts on other flags.
    func appendDocs(of specs: [CommandSpec], to sink: inout ByteSink) {
        appendMap(specs.count, to: &sink)
        for spec in specs {
            RESPEncoder.append(bulk: spec.name, to: &sink)
            let texts = [
                ("summary", spec.help), ("since", "0.1.0"), ("group", spec.group),
                ("complexity", "O(1)"),
            ]
            let lists = (spec.arguments.isEmpty ? 0 : 1) + (spec.subcommands.isEmpty ? 0 : 1)
            appendMap(texts.count + lists, to: &sink)
            append(texts, to: &sink)
            append(spec.arguments.map { Hint($0) }, to: &sink)
            if !spec.subcommands.isEmpty {
                RESPEncoder.append(bulk: "subcommands", to: &sink)
                appendDocs(of: spec.subcommands, to: &sink)
            }
        }
    }

    private func appendMap(_ count: Int, to sink: inout ByteSink) {
        RESPEncoder.append(header: isRESP3 ? "%" : "*", isRESP3 ? count : 2 * count, to: &sink)
    }

    private func append(_ texts: [(String, String)], to sink: inout ByteSink) {
        for (key, text) in texts {
            RESPEncoder.append(bulk: key, to: &sink)
            RESPEncoder.append(bulk: text, to: &sink)
        }
    }

    /// Writes the field `arguments`, unless there are none.
    private func append(_ hints: [Hint], to sink: inout ByteSink) {
        guard !hints.isEmpty else { return }
        RESPEncoder.append(bulk: "arguments", to: &sink)
        RESPEncoder.append(header: "*", hints.count, to: &sink)
        for hint in hints {
            var texts = [("name", hint.name), ("type", hint.type)]
            if let token = hint.token { texts.append(("token", token)) }
            let lists = (hint.flags.isEmpty ? 0 : 1) + (hint.parts.isEmpty ? 0 : 1)
            appendMap(texts.count + lists, to: &sink)
            append(texts, to: &sink)
            if !hint.flags.isEmpty {
                RESPEncoder.append(bulk: "flags", to: &sink)
                RESPEncoder.append(header: "*", hint.flags.count, to: &sink)
                for flag in hint.flags { RESPEncoder.append(simple: flag, to: &sink) }
            }
            append(hint.parts, to: &sink)
        }
    }
}

/// An argument as Redis documents it.
private struct Hint {
    var name: String
    var type: String
    var token: String?
    var flags: [StaticString] = []
    var parts: [Hint] = []
}

extension Hint {
    fileprivate init(_ argument: CommandSpec.Argument) {
        self.init(name: argument.placeholder, type: "string")
        if argument.hasKeyword { token = argument.name.uppercased() }
        if !argument.isRequired { flags.append("optional") }
        if argument.form == .oneOrMore || argument.form == .zeroOrMore { flags.append("multiple") }
        let values = argument.placeholder.split(separator: " ")
        if case .choice(let words) = argument.kind {
            type = "oneof"
            parts = words.map { Hint(name: $0, type: "pure-token", token: $0.uppercased()) }
        } else if case .number = argument.kind {
            type = "integer"
        } else if values.count > 1 {
            (name, type) = (argument.name, "block")
            parts = values.map { Hint(name: String($0), type: "string") }
        }
    }
}
