public import EdgeWire

/// The `CommandSpec` table of the commands that the listener replies to by itself.
extension RESPCommand {
    public var spec: CommandSpec { Self.specs[Int(rawValue)] }

    /// The same as `spec.effect`, without copying the spec.
    public var effect: CommandSpec.Effect { Self.effects[Int(rawValue)] }

    private static let specs: [CommandSpec] = allCases.map { command in
        guard let spec = command.listenerSpec else {
            preconditionFailure("\(command.info.name) has no CommandSpec")
        }
        return spec
    }
    private static let effects = specs.map(\.effect)

    /// Completes a row of the table with what the parser knows: name, role, group and arity.
    func row(
        _ arguments: [CommandSpec.Argument], _ effect: CommandSpec.Effect, _ help: String,
        reply: String, subcommands: [CommandSpec] = []
    ) -> CommandSpec {
        var spec = CommandSpec(
            info.name, arguments, role: info.role, reply: .custom, route: .custom, effect: effect,
            help: help, replyHelp: reply)
        spec.group = info.group
        spec.arity = info.arity
        spec.subcommands = subcommands
        return spec
    }

    func subcommand(
        _ name: String, _ arguments: [CommandSpec.Argument], _ help: String, reply: String
    ) -> CommandSpec {
        var spec = CommandSpec(
            "\(info.name)|\(name)", arguments, role: info.role, reply: .custom, route: .custom,
            effect: .local, help: help, replyHelp: reply)
        spec.group = info.group
        return spec
    }
}
