import EdgeTypes
import Wallets

/// When "the provider has no such trade" proves that no money was sent.
///
/// Held money returns to its wallet in only two ways. Either the provider reports the trade itself as
/// failed. Or the trade `isQuiet`, and a later query, which is not `isBeyondWindow`, finds nothing.
/// Without a query's word, two named people decide.
extension Clerk {
    /// The actors that stand for a token or a node without accounts, and so for no one person.
    private static let unnamed = ["", "admin", "console", "default"]

    /// How long after an attempt it can no longer be on its way to the provider.
    func quietMs(of held: Outgoing) -> Int64 {
        cashier.account(of: held.provider).quietMs ?? cashier.quietMs
    }

    /// True if no attempt can still be on its way to the provider.
    func isQuiet(_ held: Outgoing) -> Bool {
        held.attempts == 0 || cashier.nowMs - held.sentMs >= quietMs(of: held)
    }

    /// True if a query may miss the payout although the provider has paid it.
    func isBeyondWindow(_ held: Outgoing) -> Bool {
        guard held.kind == .payout, let windowMs = cashier.account(of: held.provider).payoutWindowMs
        else { return false }
        // One in the line was queried before its last attempt. Any other may be as old at the
        // provider as it is here.
        let sinceMs = held.trade.isInLine ? max(held.createdMs, held.sentMs) : held.createdMs
        return cashier.nowMs - sinceMs >= windowMs
    }

    /// Throws unless a query proves that a quiet trade was not paid, or another named person has
    /// already found that.
    func requireEvidence(toFail held: Outgoing, isAbsent: Bool, by actor: String) throws {
        let isTooOld = isBeyondWindow(held)
        guard isTooOld || !isAbsent else { return }
        let isNamed = !Self.unnamed.contains(actor)
        if isNamed, held.waiting == .secondPerson, held.actor != actor { return }
        if isNamed {
            try change(held) {
                guard $0.isOpen, $0.attempts == held.attempts, $0.waiting != .secondPerson
                else { return }
                ($0.waiting, $0.actor) = (.secondPerson, actor)
            }
        }
        let doubt =
            isTooOld
            ? "payout \(held.id) is too old for the provider's queries, and may have been paid; look "
                + "for it on the account's bills from \(BillDay(atMs: held.createdMs)) on"
            : "the provider does not reply about \(held.id), which may have been paid; look for it in "
                + "the provider's console"
        throw Rejection(
            .mismatch,
            doubt + ". If it is there, resolve it as succeeded; if not, two named people must each "
                + "resolve it as failed")
    }
}
