import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire

/// `EXTEND` and `DRAW` of rains and SKUs, which move the end of the open round.
struct DrawCommand {
    let family: PoolFamily
    /// False for `DRAW`, which ends the round now.
    let extends: Bool

    /// Their order gives their numbers on the bus: add at the end.
    static let all = [PoolFamily.rain, .stock].flatMap { family in
        [true, false].map { DrawCommand(family: family, extends: $0) }
    }

    private static let firstVerb = GroupCommand.allCases.count + EntriesQuery.specs.count

    var spec: CommandSpec {
        let (group, path, noun) =
            family == .rain ? ("rain", "rains", "rain") : ("stock", "stock", "SKU")
        let verb = extends ? "extend" : "draw"
        var arguments: [CommandSpec.Argument] = [
            CommandSpec.Argument("id", .id, help: "The \(noun)'s id.").withRegion(.inID),
            .init("request", .request, help: "An id that makes a retry safe."),
        ]
        if extends {
            arguments.append(
                .init(
                    "seconds", .number(1...UInt64(Limits.holdMs / 1_000)),
                    help: "How much later the round ends."))
        }
        arguments.append(
            .init(
                "round", .number(1...UInt64(DrawRule.roundLimit)), .option, value: "n",
                help: "Reject the command unless this round is open."))
        var spec = CommandSpec(
            "\(group).\(verb)", arguments, role: .operator, reply: .ok,
            route: .post("/v1/\(path)/{id}/\(verb)"),
            help: extends
                ? "Extends the open round of a \(noun)'s draw."
                : "Ends the open round of a \(noun)'s draw now.",
            replyHelp: "`OK`, once every slice has the new time.")
        (spec.spending, spec.staff, spec.recordsActor) = (.nothing, [.campaigns], true)
        (spec.alteredPool, spec.mayLackRequestID) = (family, true)
        spec.locate = { [family] given, shards in
            Placement(shards: shards, cores: 1).home(of: PoolKey.of(family, given.name("id")))
        }
        return spec
    }
}

extension DrawCommand {
    /// Nil for another command of the domain.
    init?(verb: UInt8) {
        guard Self.all.indices.contains(Int(verb) - Self.firstVerb) else { return nil }
        self = Self.all[Int(verb) - Self.firstVerb]
    }
}
