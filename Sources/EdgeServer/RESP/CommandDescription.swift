import EdgeMachine
import EdgeTypes
import EdgeWire
import Rooms

/// What `COMMAND` and `COMMAND DOCS` say about one command.
struct CommandDescription {
    private var name: String
    private var arity: Int
    private var group: String
    private var summary: String
    private var isReadOnly: Bool

    static let all =
        RESPCommand.allCases.map { CommandDescription($0.info) }
        + RoomCommand.allCases.map { CommandDescription($0.spec) }
    static let byName = NameTable(all.map { ($0.name, $0) })

    private init(_ info: RESPCommand.Info) {
        (name, arity, group, summary) = (info.name, info.arity, info.group, info.summary)
        isReadOnly = summary.hasPrefix("Lists") || summary.hasPrefix("Shows")
    }

    private init(_ spec: CommandSpec) {
        (name, arity, group, summary) = (spec.name, spec.arity, spec.group, spec.help)
        isReadOnly = spec.isReadOnly
    }

    /// As Redis' COMMAND INFO. No command has keys that a client could route by.
    var described: Value {
        .array([
            .text(name), .integer(Int64(arity)),
            .array([.text(isReadOnly ? "readonly" : "write"), .text("fast")]), .integer(0),
            .integer(0), .integer(0), .array([.text("@\(group)")]), .array([]), .array([]),
            .array([]),
        ])
    }

    var documented: Value.Field {
        Value.Field(
            name,
            .map([
                .init("summary", .text(summary)),
                .init("since", .text("0.1.0")),
                .init("group", .text(group)),
                .init("complexity", .text("O(1)")),
            ]))
    }
}
