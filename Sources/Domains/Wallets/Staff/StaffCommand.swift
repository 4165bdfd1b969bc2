import EdgeMachine
import EdgeTypes
import EdgeWire

/// The internal commands with which the admin API keeps daily limits and approvals.
enum StaffCommand {
    /// Asks whether a request may be sent. The reply is a map: the fields of its `StaffRequest`, or
    /// the `state` `over` if it exceeds the limit and has no reason; and `used`, the person's total.
    case claim
    /// Says that a copy which `claim` has allowed has had no effect.
    case release
    case decide
    /// Replies with a map: the person's `used`, and everyone's `approvals`, the open ones first.
    /// Its `rains` are the person's counted requests as `[rain, fen]`, the latest first.
    case list
    /// Says that a rain has closed empty, and names its successor and that one's total. A rain
    /// without a successor names itself and 0.
    case move
    /// Keeps a rain's `ApprovedTerms` unless it has some, and replies with those that count.
    case bind
    /// Says that a rain's present terms are approved.
    case unbind
    /// Sets a `PrizeValue`, or removes it without `fen`; and lists them all.
    case value, prizes

    private typealias Argument = CommandSpec.Argument

    var spec: CommandSpec {
        let (id, person) = (Argument("id", .id), Argument("person", .text))
        let amount = Argument.Kind.number(0...(1 << 61))
        let rain = Argument("rain", .text, .option)
        // An approval that is older than this many milliseconds does not count.
        let within = Argument("within", amount, .option)
        let arguments: [Argument] =
            switch self {
            case .claim:
                [
                    id, person, .init("action", .label), .init("fen", amount),
                    .init("limit", amount), .init("reason", .text, .option),
                    .init("call", .text, .option), rain, within,
                ]
            case .release: [id]
            case .decide:
                [
                    id, person, .init("verdict", .choice(["approve", "reject"])),
                    .init("reason", .text),
                ]
            case .list: [person]
            case .move: [.init("rain", .text), .init("successor", .text), .init("fen", amount)]
            case .bind:
                [.init("rain", .text)] + ["fen", "opens", "limit"].map { Argument($0, amount) }
            case .unbind: [.init("rain", .text)]
            case .value: [.init("prize", .text), person, .init("fen", amount, .option)]
            case .prizes: []
            }
        var spec = CommandSpec(
            "staff.\(self)", arguments, role: .operator, reply: .custom, route: .custom,
            effect: self == .list || self == .prizes ? .read : .keyed, help: "", replyHelp: "")
        spec.isInternal = true
        spec.locate = { _, _ in StaffRequest.shard }
        return spec
    }
}
