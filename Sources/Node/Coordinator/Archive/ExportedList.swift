import EdgeTypes
import Pools

/// The reply for a user's claims or orders in a pool whose rows may be in export files.
///
/// An empty array would say that the user had none, and an array has no place for a further field.
/// So the reply is an error, which HTTP turns into an empty list with `exportedBefore`.
package enum ExportedList {
    /// Replaces an empty list of such a pool. Blocks.
    static func checking(
        _ answer: RetiredQuestion.Answer, of pool: PoolKey, in store: any StoreState
    ) throws -> RetiredQuestion.Answer {
        guard case .reply(let reply, .array(let rows)?) = answer, rows.isEmpty,
            let beforeMs = try store.exportedBeforeMs(of: pool)
        else { return answer }
        let error = Reply(
            ticket: reply.ticket, shape: .error, outcome: .closed, error: .badArgument,
            waitsForJournal: false, timeMs: beforeMs)
        let text =
            "the pool closed before \(ChinaTime.text(beforeMs)) (UTC+8); "
            + "look for the user's rows in the ledger's export files"
        return .reply(error, .text(text))
    }

    /// The time before which rows may be in export files; nil for any other reply to such a list.
    package static func beforeMs(_ reply: Reply) -> UnixMs? {
        reply.shape == .error && reply.outcome == .closed ? reply.timeMs : nil
    }
}
