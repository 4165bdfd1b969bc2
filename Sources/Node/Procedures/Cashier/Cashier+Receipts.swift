import EdgeMachine
import EdgeMemory
import EdgeTypes
import Wallets

/// Receipts: money that a provider reports ends in a wallet, in an order or in suspense.
extension Cashier {
    /// Gets the reply that a signed callback would get, and the receipt.
    typealias Received = @Sendable (CoreAnswer, Trade) -> Flow

    /// Takes a callback in the format of Standard Webhooks.
    public func callback(_ report: PaymentReport) -> Flow {
        let take: @Sendable (PaymentReport) -> Flow = {
            receive($0) { answer, _ in .reply(answer) }
        }
        guard Self.order(report.order) != nil, providers.contains(report.provider) else {
            return take(report)
        }
        let new = receipt(for: report)
        return load(new.id) { known, _ in
            if let known, known.state != .suspense, known.state != .failed { return take(report) }
            return findPayee(of: new) {
                var report = report
                report.wallet = $0
                return take(report)
            }
        }
    }

    /// Finds the wallet that the creator of an order's payment has named; `then` gets an empty text
    /// if there is none. An order may have several payments, and only the provider knows which was paid.
    private func findPayee(of receipt: Trade, then: @escaping @Sendable (String) -> Flow) -> Flow {
        ask(.query, receipt) { result in
            var noted = PaymentReport(
                provider: receipt.provider, transaction: receipt.transaction, fen: receipt.fen)
            noted.read(note: result.note)
            let payee = Self.order(noted.order)?.text == receipt.order ? noted.wallet : ""
            guard Trade.kind(ofID: result.reference) == .payment else { return then(payee) }
            return load(result.reference) { payment, _ in
                guard let payment, payment.provider == receipt.provider,
                    payment.order == receipt.order
                else { return then(payee) }
                return then(payment.wallet)
            }
        }
    }

    /// A bill does not always tell an account's apps apart, so the money may have been booked under
    /// the name of another.
    func receive(_ report: PaymentReport, problem: CoreAnswer? = nil, then: @escaping Received)
        -> Flow
    {
        let others = account(of: report.provider).names.filter { $0 != report.provider }
        return findingReceipt(of: report.transaction, under: others[...]).then { answer in
            guard case .body(let value) = answer else { return .reply(answer) }
            var report = report
            if let known = Trade(value) { report.provider = known.provider }
            return route(report, problem: problem, then: then)
        }
    }

    private func route(_ report: PaymentReport, problem: CoreAnswer?, then: @escaping Received)
        -> Flow
    {
        let new = receipt(for: report)
        if let problem { return suspend(new, problem, then: then) }
        if !new.order.isEmpty {
            return run(OrderQuote(new.orders, self)) {
                Self.problem(paying: $0, with: new).map { suspend(new, $0, then: then) }
                    ?? accept(new, then: then)
            }
        }
        guard new.wallet.isEmpty else { return accept(new, then: then) }
        return suspend(
            new, .error(.noOrder, "the payment names no wallet and no order"), then: then)
    }

    package func receipt(for report: PaymentReport) -> Trade {
        let shard = Trade.shard(
            provider: Text64(report.provider), payment: short(report.transaction), of: shards)
        let id = Trade.id(
            .receipt, hash: hash([report.provider, report.transaction]), shard: shard)
        var new = Trade(id: id, kind: .receipt, provider: report.provider, fen: report.fen)
        (new.transaction, new.reference, new.paidMs) = (
            report.transaction, report.reference, report.paidMs
        )
        (new.wallet, new.order) = (report.wallet, Self.order(report.order)?.text ?? report.order)
        if !new.order.isEmpty, new.wallet.isEmpty, booksOrders || providers.contains(new.provider) {
            new.wallet = Trade.ordersWallet
        }
        return new
    }

    static func agree(_ known: Trade, _ new: Trade) -> Bool {
        known.fen == new.fen && known.order == new.order
            && (!new.order.isEmpty || known.mayBeOf(wallet: new.wallet))
    }

    /// Puts money into suspense, unless its id is counted already, perhaps by an earlier release.
    private func suspend(_ new: Trade, _ problem: CoreAnswer, then: @escaping Received) -> Flow {
        @Sendable func record(isCounted: Bool) -> Flow {
            var receipt = new
            (receipt.state, receipt.wallet) = (isCounted || new.fen == 0 ? .failed : .suspense, "")
            if case .error(_, let text) = problem { receipt.reason = text }
            return add(receipt) { then(problem, $0) }
        }
        let (provider, payment) = (Text64(new.provider), short(new.transaction))
        let given = ["provider": provider.bytes, "payment": payment.bytes]
        return Flow(
            .send(WalletCommand.paymentFind.declared, given),
            body: { found in
                guard let seen = Self.place(found) else { return record(isCounted: found != .null) }
                let query = PaymentQuery.query(provider: provider, payment: payment, seen: seen)
                return Flow(
                    .read(query) { .body(.boolean(!$0.isEmpty)) },
                    body: { record(isCounted: $0 == .boolean(true)) })
            })
    }

    /// A report that fits replaces one that did not, as long as the money is untouched in suspense.
    private func accept(_ new: Trade, then: @escaping Received) -> Flow {
        let replace: @Sendable (inout Trade) -> Void = {
            let isUntouched =
                $0.state == .suspense && $0.orderPayment.isEmpty && $0.restFen == $0.fen
            guard isUntouched || $0.state == .failed else { return }
            ($0.state, $0.reason) = (.pending, "")
            ($0.fen, $0.wallet, $0.order) = (new.fen, new.wallet, new.order)
        }
        return add(new) { known in
            change(known, replace) { receipt in
                guard Self.agree(receipt, new),
                    !receipt.wasSuspended || !receipt.orderPayment.isEmpty
                else {
                    return then(conflict(receipt), receipt)
                }
                return count(receipt, then: then)
            }
        }
    }

    private func conflict(_ receipt: Trade) -> CoreAnswer {
        .error(.mismatch, PaymentQuery.mismatch(short(receipt.transaction)))
    }

    /// Tops up the wallet or pays the order, and ends the receipt with the outcome.
    func count(_ receipt: Trade, then: @escaping Received) -> Flow {
        let plain = count(unpriced: receipt, then: then)
        return receipt.order.isEmpty
            ? plain : count(ofOrders: receipt, otherwise: plain, then: then)
    }

    private func count(unpriced receipt: Trade, then: @escaping Received) -> Flow {
        let payment = short(receipt.transaction)
        guard let order = Self.order(receipt.order) else {
            guard let wallet = WalletName(receipt.wallet) else { return Self.missing(receipt.id) }
            return take(receipt, for: .topUp(wallet), as: payment, then: then)
        }
        // An order knows a payment by its id alone, so a second provider's gets a prefix.
        var claim = Trade(
            id: id(.claim, [receipt.order, receipt.transaction]), kind: .claim,
            provider: receipt.provider, fen: 0)
        claim.state = .closed
        return add(claim) { first in
            let name =
                first.provider == receipt.provider
                ? payment : short("\(receipt.provider):\(receipt.transaction)")
            return take(receipt, for: .order(order), as: name, then: then)
        }
    }

    private func take(
        _ receipt: Trade, for purpose: PaymentTake.Purpose, as name: Text64,
        then: @escaping Received
    ) -> Flow {
        let payment = short(receipt.transaction)
        let take = PaymentTake(
            provider: Text64(receipt.provider), payment: payment, fen: receipt.fen, for: purpose,
            orderPayment: name)
        return Flow(take, at: take.start()).then { answer in
            guard let (state, reason) = end(of: receipt, answer, isRival: name != payment) else {
                return .reply(answer)
            }
            let edit: @Sendable (inout Trade) -> Void = {
                guard $0.state == .pending, Self.agree($0, receipt) else { return }
                ($0.state, $0.reason) = (state, reason)
                if case .outcome = answer { $0.orderPayment = name.description }
                if state != .paid { $0.wallet = "" }
            }
            // The outcome stands even if the receipt has to be ended later.
            return change(receipt, edit) { .reply(.body($0.value)) }.then { saved in
                guard case .body(let value) = saved, let ended = Trade(value) else {
                    return then(answer, receipt)
                }
                return then(answer, ended)
            }
        }
    }

    /// Nil after an error that may pass.
    private func end(of receipt: Trade, _ answer: CoreAnswer, isRival: Bool) -> (
        Trade.State, String
    )? {
        switch answer {
        case .outcome(.refund):
            let isBooked = isRival || !receipt.wallet.isEmpty
            let state: Trade.State =
                providers.contains(receipt.provider) ? .due : isBooked ? .suspense : .unapplied
            return (state, "order \(receipt.order) was paid already, or can no longer be paid")
        case .error(.mismatch, let text), .error(.noOrder, let text):
            return (answer == conflict(receipt) ? .failed : .suspense, text)
        case .error: return nil
        case .outcome, .body, .ok, .grab, .reserve: return (.paid, "")
        }
    }

    func settle(_ receipt: Trade, into wallet: String, actor: String) -> Flow {
        let edit: @Sendable (inout Trade) -> Void = {
            guard $0.state == .suspense else { return }
            $0.actor = actor
            ($0.state, $0.wallet, $0.settledFen) = (.settled, wallet, $0.settledFen + $0.restFen)
        }
        return change(receipt, edit) { settled in
            guard settled.state == .settled, settled.mayBeOf(wallet: wallet) else {
                return .fail(
                    .mismatch,
                    "receipt \(settled.id) is \(settled.state), so none of it is in suspense")
            }
            return tellOrder(of: settled, refundedFen: settled.settledFen, then: show(settled))
        }
    }
}
