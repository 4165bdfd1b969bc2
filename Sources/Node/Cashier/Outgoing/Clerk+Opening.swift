import EdgeMachine
import EdgeTypes
import Wallets

/// New refunds and payouts: what may leave a wallet, and the hold of its money.
extension Clerk {
    private static let mostPages = 200

    /// `PAYMENT.REFUND`.
    func refund(_ receipt: PaymentReceipt, request: String, fen: Fen, actor: String) throws
        -> Outgoing
    {
        guard cashier.providers.contains(receipt.provider) else {
            throw Rejection(
                .badArgument,
                "provider '\(receipt.provider)' is not in DOWNPOUR_PAYMENT_PROVIDERS; refund the payer there yourself"
            )
        }
        guard receipt.shares.isEmpty else {
            throw Rejection(
                .badArgument,
                "receipt \(receipt.id) has paid priced orders; use REFUND.CREATE for each")
        }
        if receipt.state == .paid, let bought = try receipt.orders.first.flatMap({ try order($0) })
        {
            try decide { try OrderRules.check(refundingReceiptOf: bought) }
        }
        let wallet = receipt.refundingWallet
        let id = cashier.id(.refund, [receipt.id, request], payer: wallet)
        guard try (receipt.mayRefund(fen) && !wallet.isEmpty) || load(id) != nil else {
            throw Rejection(.badArgument, receipt.excess(fen))
        }
        var new = Outgoing(refund: id, of: receipt, fen: fen, from: wallet)
        new.actor = actor
        return try open(new)
    }

    /// `PAYOUT.CREATE`. A payout that its wallet cannot make is recorded as failed. A late copy of the
    /// request then cannot pay after its sender was told that it had not.
    func payOut(_ requested: Outgoing) throws -> Outgoing {
        let new = try salted(requested, payer: requested.wallet)
        do { return try open(new) } catch let rejection as Rejection {
            guard [.insufficient, .frozen].contains(rejection.code) else { throw rejection }
            var failed = new
            let reason =
                rejection.code == .frozen
                ? "the wallet was frozen or in debt" : "insufficient balance"
            failed.end(as: .failed, reason: reason)
            // Another copy of the request may have got through meanwhile.
            guard try add(failed).state != .failed else { throw rejection }
            return try open(new)
        }
    }

    /// Holds the money and sends it. Once it is held, later checks deal with any error.
    func open(_ new: Outgoing) throws -> Outgoing {
        let held = try once { try hold(new) }
        guard (held.provider, held.fen, held.order) == (new.provider, new.fen, new.order),
            Trade.wallet(held.wallet, mayBe: new.wallet),
            held.account.isEmpty || held.account == new.account
        else { throw Rejection.reusedRequest(held) }
        // The payee's account was erased too, so this request may be for another one.
        if held.kind == .payout, held.wallet != new.wallet, held.account.isEmpty {
            throw Rejection(
                .mismatch,
                "this request id belongs to payout \(held.id) of an erased user, which has "
                    + "\(held.state); a new payout needs another request id")
        }
        guard held.isOpen, held.attempts == 0 else { return held }
        return try ifPossible { try send(held) } ?? held
    }

    private func hold(_ new: Outgoing) throws -> Outgoing {
        // The refund of an order is the buyer's money, whatever the seller owes.
        guard new.order.isEmpty, let payer = WalletName(new.wallet), payer.kind != .external else {
            return try add(new)
        }
        /// Another copy of the request may have been accepted.
        func known(or code: ErrorCode, _ text: String) throws -> Outgoing {
            guard let known = try load(Outgoing.self, new.id) else { throw Rejection(code, text) }
            return known
        }
        let debts = payer.debtWallet.description
        let debtFen = try max(0, -wallet(debts).balanceFen)
        let mayRepay = new.kind == .payout
        if debtFen > 0, try !mayRepay || wallet(new.wallet).balanceFen < debtFen + new.fen {
            let other = mayRepay ? ", or pay out so little that the balance covers both" : ""
            return try known(
                or: .frozen,
                "wallet \(payer) owes \(debtFen) fen from a reversal; repay that to \(debts) first"
                    + other)
        }
        if new.kind == .payout {
            var payout = new
            payout.debtFen = debtFen
            if debtFen > 0 {
                let id = DebtCollection.id(of: payer.debtWallet, shards: cashier.shards)
                try change(add(DebtCollection(id: id, state: .closed))) {
                    $0.begin(for: payout, nowMs: cashier.nowMs)
                }
            }
            return try add(payout, keeping: heldFen(before: payout))
        }
        guard cashier.hasAllPostings, payer.kind != .platform else {
            return try add(new)
        }
        if let earlier = try load(Outgoing.self, new.id) { return earlier }

        // What goes back to a provider is at most what came from it and was not spent.
        let sources = try once { try readSources(of: payer, receipt: new.receipt) }
        let provider = "external:" + new.provider
        let leavableFen = sources.leavableFen(to: provider)
        guard new.fen <= leavableFen else {
            return try known(
                or: .insufficient, FundSources.excess(new.trade, leavableFen: leavableFen))
        }
        return try add(new, keeping: sources.keptFen(from: provider))
    }

    private func readSources(of wallet: WalletName, receipt: String) throws -> FundSources {
        var (sources, isComplete) = (FundSources(), false)
        var first = sources.nextPage(of: wallet)
        first.limit = 1
        // The top-up is posted by its receipt's shard, and all debits by the wallet's.
        _ = try rows(first, after: Trade.shard(ofID: receipt, of: cashier.shards))
        _ = try rows(first, after: wallet.shard(of: cashier.shards))
        for _ in 0..<Self.mostPages {
            (sources, isComplete) = try once { [sources] in
                var next = sources
                let page = try rows(sources.nextPage(of: wallet))
                next.add(page: page)
                return (next, page.count < FundSources.pageRows)
            }
            if isComplete { return sources }
        }
        throw Rejection(
            .badArgument,
            "wallet \(wallet) has too many postings to trace its top-ups; use PAYOUT.CREATE")
    }
}

extension PaymentReceipt {
    /// Why a refund does not fit.
    func excess(_ fen: Fen) -> String {
        fen > restFen
            ? "refund of \(fen) fen exceeds the \(restFen) fen still refundable on receipt \(id)"
            : "receipt \(id) is not in the books, or has had \(Trade.refundLimit) refunds"
    }
}
