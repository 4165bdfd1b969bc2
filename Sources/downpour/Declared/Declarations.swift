import ArgumentParser
import CLIShared
import EdgeMachine
import EdgeTypes
import EdgeWire
import NodeRuntime
import Pools

/// Prints the commands' arguments and replies in RESP, from which the clients are generated.
package struct Declarations: ParsableCommand {
    package static let configuration = CommandConfiguration(
        abstract: "Print the declarations of the commands as JSON.", shouldDisplay: false)

    @Flag(help: "Print the types of events instead.")
    var events = false

    package init() {}

    package func run() {
        if events { return Console.say(JSONText.of(.array(EventType.allCases.map(Self.event)))) }
        let pools = PoolCommand.allCases.map(\.declaration).map {
            Self.command($0.spec, pool: $0.arguments)
        }
        let others = DeclaredCommands.specs.map { Self.command($0, pool: []) }
        Console.say(JSONText.of(.array(pools + others)))
    }

    private static func object(_ fields: KeyValuePairs<String, Value>) -> Value {
        .map(fields.map { .init($0.key, $0.value) })
    }

    private static func event(_ type: EventType) -> Value {
        let fields = type.declaration.fields.map { field in
            object([
                "name": .text(field.name), "required": .boolean(field.isRequired),
                "type": .text("\(field.kind)"),
            ])
        }
        return object([
            "name": .text(type.rawValue), "help": .text(type.declaration.help),
            "fields": .array(fields),
        ])
    }

    private static func command(_ spec: CommandSpec, pool: [PoolArgument]) -> Value {
        let arguments = spec.arguments.indices.map {
            argument(spec.arguments[$0], pool: pool.isEmpty ? nil : pool[$0])
        }
        let retry = spec.isReadOnly ? "read" : spec.isSafeToRepeat ? "safe" : "unsafe"
        return object([
            "name": .text(spec.title), "identifier": .text(spec.identifier),
            "help": .text(spec.help), "role": .text("\(spec.role)"), "retry": .text(retry),
            "lane": .text(spec.lane.rawValue), "routed": .boolean(spec.isRouted),
            "routedByOrder": .boolean(spec.isRoutedByOrder), "cleanup": .boolean(spec.isCleanup),
            "arguments": .array(arguments), "reply": reply(of: spec),
        ])
    }

    private static func argument(_ argument: CommandSpec.Argument, pool: PoolArgument?) -> Value {
        var (kind, words, range) = ("\(argument.kind)", [String](), [Value]())
        switch argument.kind {
        case .id: kind = argument.regionPlace == .whole ? "label" : "id"
        case .label, .user, .request, .json: break
        case .text where argument.placeholder.hasSuffix("|off"): kind = "limit"
        case .text: kind = quantity(pool) ?? (argument.placeholder == "fen" ? "fen" : "text")
        case .choice(let choices): (kind, words) = ("choice", choices)
        case .number(let limits):
            kind = "number"
            range = [limits.lowerBound, limits.upperBound].map { .integer(Int64(clamping: $0)) }
        }
        return object([
            "name": .text(argument.name), "kind": .text(kind), "form": .text("\(argument.form)"),
            "words": .array(words.map(Value.text)), "range": .array(range),
            "help": .text(argument.help.isEmpty ? pool?.help ?? "" : argument.help),
        ])
    }

    /// The unit of a pool's argument that is a number, or a text with a unit.
    private static func quantity(_ argument: PoolArgument?) -> String? {
        switch argument?.type {
        case .fen?: "fen"
        case .seconds?: "seconds"
        case .opens?, .closes?: "time"
        case .slices?: "count"
        default: nil
        }
    }

    private static func reply(of spec: CommandSpec) -> Value {
        switch spec.reply {
        case .ok: object(["type": .text("ok")])
        case .value(let field): describe(field.type)
        case .array(let fields): describe(.row(spec.replyName, fields))
        case .map(let fields): describe(.map(spec.replyName, fields))
        case .plain(let type): describe(type)
        case .custom: preconditionFailure("\(spec.name) must declare its reply")
        }
    }

    private static func describe(_ type: ReplyType) -> Value {
        func record(_ kind: String, _ name: String) -> Value {
            let fields = type.fields.map { field in
                object([
                    "name": .text(field.name), "required": .boolean(field.isRequired),
                    "of": describe(field.type),
                ])
            }
            return object(["type": .text(kind), "name": .text(name), "fields": .array(fields)])
        }
        return switch type {
        case .text, .integer, .flag: object(["type": .text("\(type)")])
        case .word(let words):
            object(["type": .text("word"), "words": .array(words.map(Value.text))])
        case .list(let item): object(["type": .text("list"), "of": describe(item)])
        case .map(let name, _): record("map", name)
        case .row(let name, _): record("row", name)
        case .orNull(let inner): object(["type": .text("orNull"), "of": describe(inner)])
        case .either(let first, let second):
            object(["type": .text("either"), "of": describe(first), "or": describe(second)])
        case .byFormat(let resp, _): describe(resp)
        }
    }
}
