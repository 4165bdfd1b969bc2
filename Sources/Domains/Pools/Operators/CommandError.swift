import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Why an operator's command is rejected. Nothing was changed.
struct CommandError: Error {
    var code = ErrorCode.badArgument
    let text: String

    static let mismatch = CommandError(
        code: .mismatch, text: "the same request id came with other values before")

    /// Sends the error to the operator. Only a mismatch counts among the core's errors.
    func reply(to ticket: Ticket, _ log: inout ShardLog, into effects: inout EffectBuffer) {
        if code == .mismatch { log.counters.errors &+= 1 }
        effects.fail(ticket, code, text)
    }
}
