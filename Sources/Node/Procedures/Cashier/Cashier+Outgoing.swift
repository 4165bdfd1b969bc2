import EdgeMemory
import EdgeTypes
import Wallets

/// Refunds and payouts: the money is held first, and captured or voided on the provider's word.
extension Cashier {
    func refund(_ receipt: Trade, request: String, fen: Fen, actor: String) -> Flow {
        guard providers.contains(receipt.provider) else {
            return .fail(
                .badArgument,
                "provider '\(receipt.provider)' is not in DOWNPOUR_PAYMENT_PROVIDERS; refund the payer there yourself"
            )
        }
        guard receipt.shares.isEmpty else {
            return .fail(
                .badArgument,
                "receipt \(receipt.id) has paid priced orders; use REFUND.CREATE for each")
        }
        let wallet = receipt.wasSuspended ? Trade.suspenseWallet : receipt.wallet
        var new = Trade(
            id: id(.refund, [receipt.id, request], payer: wallet), kind: .refund,
            provider: receipt.provider, fen: fen)
        (new.wallet, new.order, new.orderPayment) = (wallet, receipt.order, receipt.orderPayment)
        (new.receipt, new.reference, new.totalFen) = (receipt.id, receipt.transaction, receipt.fen)
        new.actor = actor
        if receipt.mayRefund(fen), !wallet.isEmpty { return open(new) }
        return load(new.id) { [new] known, _ in
            known == nil ? .fail(.badArgument, Self.excess(fen, receipt)) : open(new)
        }
    }

    static func excess(_ fen: Fen, _ receipt: Trade) -> String {
        fen > receipt.restFen
            ? "refund of \(fen) fen exceeds the \(receipt.restFen) fen still refundable on receipt \(receipt.id)"
            : "receipt \(receipt.id) is not in the books, or has had \(Trade.refundLimit) refunds"
    }

    /// No client can use the empty request id.
    func refundDue(_ receipt: Trade) -> Flow {
        refund(receipt, request: "", fen: receipt.fen, actor: "").then { answer in
            if case .error = answer { .reply(answer) } else { find(receipt.id, then: show) }
        }
    }

    /// Once the money is held, the reply is the trade: later flows deal with any error.
    func open(_ new: Trade) -> Flow {
        let proceed: Next = { trade in
            if let mismatch = Self.mismatch(trade, new) { return mismatch }
            guard trade.isOpen, trade.attempts == 0 else { return show(trade) }
            return send(trade).then { if case .error = $0 { show(trade) } else { .reply($0) } }
        }
        // The refund of an order is the buyer's money, whatever the seller owes.
        guard new.order.isEmpty, let wallet = WalletName(new.wallet), wallet.kind != .external
        else { return add(new, then: proceed) }
        let debts = wallet.debtWallet.description
        return read("balance", of: debts) { balance in
            guard case .integer(let fen)? = balance, fen < 0 else {
                return addIfItMayLeave(new, from: wallet, then: proceed)
            }
            let text =
                "wallet \(wallet) owes \(-fen) fen from a reversal; repay that to \(debts) first"
            return load(new.id) { known, _ in known.map(proceed) ?? .fail(.frozen, text) }
        }
    }

    /// Reads a field of `WALLET.INFO`.
    private func read(_ key: String, of wallet: String, then: @escaping @Sendable (Value?) -> Flow)
        -> Flow
    {
        Flow(
            .send(WalletCommand.info.declared, ["wallet": Array(wallet.utf8)]),
            body: { info in
                guard case .map(let fields) = info else { return then(nil) }
                return then(fields.first { $0.key == key }?.value)
            })
    }

    func send(_ trade: Trade) -> Flow {
        guard trade.reason.isEmpty else { return void(trade) }
        if trade.method == TransferCheck.method { return run(TransferCheck(self, trade)) }
        guard trade.transaction.isEmpty else { return capture(trade) }
        return run(OutgoingSend(self, trade))
    }

    /// `then` gets the provider's result, or nil and the error.
    func tryAsking(
        _ call: ProviderCall, _ trade: Trade,
        then: @escaping @Sendable (ProviderResult?, CoreAnswer) -> Flow
    ) -> Flow {
        Flow(
            .provider(call, trade),
            next: { answer in
                guard case .body(let value) = answer else { return then(nil, answer) }
                return then(ProviderResult(value), answer)
            })
    }

    func take(_ result: ProviderResult, for trade: Trade) -> Flow {
        switch result.state {
        case .pending, .incomplete:
            let edit: @Sendable (inout Trade) -> Void = {
                guard $0.isOpen else { return }
                ($0.state, $0.waiting) = (.pending, result.reason)
                if !result.parameters.isEmpty { $0.parameters = result.parameters }
            }
            return change(trade, edit, then: show)
        case .failed, .absent:
            return fail(
                trade, result.reason.isEmpty ? "the provider has rejected it" : result.reason)
        case .succeeded where result.fen != trade.fen:
            return fail(trade, "the provider has sent \(result.fen) fen under this id before")
        case .succeeded: return capture(trade, as: result)
        }
    }

    /// - Parameter result: nil if an operator has recorded the success.
    func capture(_ trade: Trade, as result: ProviderResult? = nil) -> Flow {
        let edit: @Sendable (inout Trade) -> Void = {
            guard $0.isOpen else { return }
            ($0.state, $0.reason) = (.succeeded, "")
            if let result { ($0.transaction, $0.paidMs) = (result.transaction, result.timeMs) }
        }
        return tellOrder(of: trade, refundedFen: trade.fen, then: change(trade, edit, then: show))
    }

    /// The reason is written first. From then on, no flow sends the trade again.
    func fail(_ trade: Trade, _ reason: String) -> Flow {
        var next = trade
        next.reason = reason
        return put(next, over: trade) { $0.map(void) ?? find(trade.id, then: show) }
    }

    /// Gives the held money back to the wallet, or to the provider if the top-up was reversed.
    private func void(_ trade: Trade) -> Flow {
        @Sendable func end(reversedFen: Fen) -> Flow {
            let edit: @Sendable (inout Trade) -> Void = {
                if $0.isOpen { ($0.state, $0.settledFen) = (.failed, reversedFen) }
            }
            return change(trade, edit, then: show)
        }
        guard trade.kind == .refund else { return end(reversedFen: 0) }
        return change(
            id: trade.receipt, { $0.release(trade) },
            then: { end(reversedFen: $0.reversedRefunds[trade.id] ?? 0) })
    }

    /// Records a refund with the order. The order rejects one that the back end has recorded in full.
    func tellOrder(of trade: Trade, refundedFen: Fen, then: Flow) -> Flow {
        guard let order = Self.order(trade.order), !trade.orderPayment.isEmpty else { return then }
        let reported = NamedRefund.reportedID(fen: refundedFen)
        let id = trade.subject == reported.description ? reported : Text64(trade.id)
        let request = Request(
            ticket: .unassigned, operation: .orderRefund, family: .stock, quantity: 0,
            amountFen: refundedFen, order: order, requestHash: Hash64.text(id))
        return Flow(
            .pools(request, .refund(id, payment: Text64(trade.orderPayment))),
            next: {
                guard case .error(let code, let text) = $0,
                    ![.badArgument, .mismatch, .noOrder].contains(code)
                else { return then }
                return .fail(.unknown, text)
            })
    }
}
