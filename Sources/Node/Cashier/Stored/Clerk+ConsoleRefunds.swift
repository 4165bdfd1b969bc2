import EdgeMachine
import EdgeTypes
import Wallets

/// Refunds in the provider's console that follow a failed one.
///
/// They book themselves, and only staff know whether they were made in its place. Until staff have
/// said so, neither a decision nor the back end's next attempt pays the failed refund.
extension Clerk {
    /// Those that may have paid it: staff have neither ruled that out, nor named them for another.
    private func consoleRefunds(after failed: Repayment, _ standing: OrderView) throws
        -> [Trade]
    {
        try once {
            let own = caseID(ofRejected: failed.id)
            let later = try standing.consoleRefunds(since: failed).filter {
                try load(CashierCase.self, doubtID(failed, $0))?.isDismissed != true
                    && [nil, own].contains(owner(of: $0))
            }
            // If all that is left of the order is owed either way, nothing can be paid twice.
            return later.reduce(failed.fen) { $0 - $1.fen } >= standing.refundableFen ? [] : later
        }
    }

    private func doubtID(_ failed: Repayment, _ refund: Trade) -> String {
        cashier.id(.case, ["paid in console", failed.id, refund.id])
    }

    private func advice(_ failed: Repayment, _ refund: Trade) -> String {
        let id = caseID(ofRejected: failed.id)
        let action =
            refund.fen == failed.fen
            ? "book case \(id) with TRANSACTION \(refund.transaction)"
            : "dismiss case \(id), and refund any rest anew"
        return
            "a refund of \(refund.fen) fen in the provider's console may have paid the rejected one; "
            + "if so, \(action)"
    }

    func mentionConsoleRefund(
        in known: CashierCase, after failed: Repayment, _ standing: OrderView
    ) throws {
        guard let refund = try consoleRefunds(after: failed, standing).last else { return }
        try change(known) { if $0.isOpen { $0.reason = advice(failed, refund) } }
    }

    /// Throws if the buyer may have the money, and opens the case with which staff can deny that.
    func requireUnpaid(_ failed: Repayment, _ standing: OrderView) throws {
        guard let refund = try consoleRefunds(after: failed, standing).last else { return }
        var doubt = CashierCase(
            .maybeTwice, id: doubtID(failed, refund),
            provider: standing.receipt?.provider ?? refund.provider, fen: refund.fen,
            reason: advice(failed, refund))
        (doubt.about, doubt.transaction) = (failed.id, refund.transaction)
        try add(doubt)
        throw Rejection(.frozen, "\(doubt.reason); if not, dismiss case \(doubt.id) first")
    }

    /// Closes the case of `requireUnpaid` once that of its refund has ended.
    func review(doubt known: CashierCase) throws {
        guard Trade.kind(ofID: known.about) == .repayment,
            try openCase(caseID(ofRejected: known.about)) == nil
        else { return }
        try close(known)
    }

    /// False if the case of a failed refund has ended after a refund in the console. While the case is
    /// open, it throws as `requireUnpaid` does.
    func mayRepeat(_ failed: Repayment) throws -> Bool {
        guard let known = try rejectedCase(of: failed) else { return true }
        let standing = try history(of: failed.order)
        // The plan rejects an amount that no longer fits.
        guard failed.fen <= standing.refundableFen else { return true }
        if known.isOpen { try requireUnpaid(failed, standing) }
        return try known.isOpen || consoleRefunds(after: failed, standing).isEmpty
    }

    /// A failed repayment as its caller sees it, if staff have paid it in the provider's console.
    func paidInConsole(_ failed: Repayment) throws -> Repayment? {
        guard failed.state == .failed, let known = try rejectedCase(of: failed),
            known.state == .closed, known.about != failed.id
        else { return nil }
        var shown = failed
        (shown.state, shown.reason, shown.actor) = (.succeeded, "", known.actor)
        return shown
    }

    /// Only a provider rejects a refund. A wallet's refund must not wait for the case's shard, which
    /// may be in another region.
    private func rejectedCase(of failed: Repayment) throws -> CashierCase? {
        if failed.plan.receipt.isEmpty { return nil }
        return try load(CashierCase.self, caseID(ofRejected: failed.id))
    }
}

extension OrderView {
    func consoleRefunds(since failed: Repayment) -> [Trade] {
        refunds.filter {
            $0.actor == Trade.providerActor && $0.state != .failed
                && $0.createdMs >= failed.createdMs
        }
    }
}
