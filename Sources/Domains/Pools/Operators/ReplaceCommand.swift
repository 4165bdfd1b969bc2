import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire

/// The home's step of a replacement: one entry closes an unopened or paused pool, and names its only
/// successor.
public enum ReplaceCommand {
    /// The slices get this long to close before the opening.
    public static let marginMs: Int64 = 10_000
    public static let revisions: ClosedRange<UInt8> = 1...255

    static let verb = Domain.draws.commands.firstIndex { $0.spec.name == spec.name } ?? 0
    public static var declared: DeclaredCommand { Domain.draws.commands[verb] }

    static var spec: CommandSpec {
        let numbers = UInt64(revisions.lowerBound)...UInt64(revisions.upperBound)
        var spec = CommandSpec(
            "pool.supersede",
            [
                CommandSpec.Argument("id", .id).withRegion(.inID),
                .init("kind", .choice(["rain", "stock"])), .init("revision", .number(numbers)),
            ], role: .operator, reply: .ok, route: .custom, help: "", replyHelp: "")
        (spec.isInternal, spec.recordsActor) = (true, true)
        spec.locate = { given, shards in Placement(shards: shards, cores: 1).home(of: pool(given)) }
        return spec
    }

    static func pool(_ given: CommandArguments) -> PoolKey {
        .of(given.text("kind") == "rain" ? .rain : .stock, given.name("id"))
    }

    /// Why a pool without a successor cannot be closed for one; nil if it can.
    static func problem(
        _ name: Text64, isClosing: Bool, isPaused: Bool, opensMs: UnixMs, nowMs: UnixMs
    ) -> PoolProblem? {
        if isClosing {
            return PoolProblem(
                .id, .closed, "'\(name)' is closed, so it cannot be replaced; create another")
        }
        guard !isPaused, opensMs < nowMs + marginMs else { return nil }
        return PoolProblem(
            .id, .open,
            "'\(name)' is open, or opens within \(marginMs / 1_000) s, so it cannot be replaced; "
                + "pause it first, or close it")
    }

    /// `gala@east` becomes `gala.fix@east`, or `gala.fix2@east` for revision 2. A long id is cut and
    /// gets a hash, so that two pools never share a successor.
    ///
    /// The log has only the revision, so this rule must never change.
    public static func successor(of name: Text64, revision: UInt8) -> Text64 {
        let stem = name.description.prefix { $0 != "@" }
        var suffix =
            (revision == 1 ? ".fix" : ".fix\(revision)") + name.description.dropFirst(stem.count)
        if stem.count + suffix.count > Text64.capacity {
            suffix = "." + String(Hash64.text(name), radix: 36) + suffix
        }
        return Text64(String(stem.prefix(Text64.capacity - suffix.count)) + suffix)
    }
}
