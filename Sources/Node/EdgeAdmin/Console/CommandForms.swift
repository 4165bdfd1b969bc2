import EdgeMachine
import EdgeTypes
import Pools

/// The declared commands, as the console needs them to make their forms.
enum CommandForms {
    static let all =
        AdminPools.declarations.map { form($0) } + AdminCommands.specs.map { form($0) }

    private static func form(_ spec: CommandSpec) -> CommandList.Command {
        let fields = spec.arguments.map { argument in
            let place = spec.isInPath(argument) ? "path" : spec.isReadOnly ? "query" : "body"
            return field(
                argument, key: argument.name, place: place, type: type(of: argument),
                help: argument.help)
        }
        return form(spec, path: spec.route.path, fields)
    }

    private static func form(_ declaration: PoolDeclaration) -> CommandList.Command {
        let fields = declaration.arguments.filter { ![.choice(.maker), .seed].contains($0.type) }
            .map { argument in
                field(
                    argument.spec, key: argument.key, place: "\(declaration.place(of: argument))",
                    type: [.opens, .closes].contains(argument.type)
                        ? "time" : type(of: argument.spec),
                    help: argument.help)
            }
        let path = declaration.spec.route.path.replacing(
            "{id}", with: "{\(declaration.arguments[0].key)}")
        return form(declaration.spec, path: path, fields)
    }

    private static func form(_ spec: CommandSpec, path: String, _ fields: [CommandList.Argument])
        -> CommandList.Command
    {
        .init(
            name: spec.name, help: spec.help, method: spec.route.method, path: path,
            arguments: fields)
    }

    private static func field(
        _ argument: CommandSpec.Argument, key: String, place: String, type: String, help: String
    ) -> CommandList.Argument {
        let words: [String] = if case .choice(let words) = argument.kind { words } else { [] }
        return .init(
            name: key, place: place, type: type, required: argument.isRequired, help: help,
            words: words)
    }

    private static func type(of argument: CommandSpec.Argument) -> String {
        if ["fen", "fen|off"].contains(argument.placeholder) { return "fen" }
        if let unitMs = argument.durationUnitMs { return unitMs == 1 ? "ms" : "seconds" }
        return argument.kind == .request ? "request" : argument.kind == .json ? "json" : "text"
    }
}

extension CommandSpec.Argument {
    /// The milliseconds in one unit of the value; nil unless it is a duration.
    package var durationUnitMs: Int64? {
        // A timer's AT is in milliseconds too, but it is a point in time.
        if name == "at" { return nil }
        return placeholder == "seconds" || name == "seconds"
            ? 1_000 : placeholder == "ms" || placeholder.hasSuffix("-ms") ? 1 : nil
    }
}
