import EdgeTypes
import Wallets

/// Payments: started, queried, closed, and ended by their receipts.
extension Cashier {
    func create(_ new: Trade, _ user: UserName?) -> Flow {
        let proceed: Next = { payment in
            if let mismatch = Self.mismatch(payment, new) { return mismatch }
            guard payment.isOpen, !payment.hasCheckout else { return show(payment) }
            return start(payment) { take($0, for: payment, ending: .failed) }
        }
        guard !new.order.isEmpty else { return add(new, then: proceed) }
        return load(new.id) { known, checked in
            known.map(proceed) ?? create(forOrders: new, user, checked: checked, then: proceed)
        }
    }

    func poll(_ payment: Trade, isClosing: Bool) -> Flow {
        ask(.query, payment) { result in
            switch result.state {
            case .pending where isClosing:
                ask(.close, payment) { take($0, for: payment, ending: .closed) }
            // Alipay knows a payment only once the payer has opened it, which is possible until it expires.
            case .absent where nowMs < payment.expiresMs: show(payment)
            case .pending, .incomplete, .succeeded, .failed, .absent:
                take(result, for: payment, ending: .closed)
            }
        }
    }

    private func take(_ result: ProviderResult, for payment: Trade, ending: Trade.State) -> Flow {
        if result.state == .succeeded {
            var report = PaymentReport(
                provider: payment.provider, transaction: result.transaction, fen: result.fen)
            report.paidMs = result.timeMs
            return pay(payment, with: report)
        }
        let edit: @Sendable (inout Trade) -> Void = {
            guard $0.isOpen else { return }
            if result.state == .failed || result.state == .absent {
                ($0.state, $0.reason) = (ending, result.reason)
            } else if !$0.hasCheckout {
                ($0.qr, $0.url, $0.parameters) = (result.qr, result.url, result.parameters)
            }
        }
        return change(payment, edit, then: show)
    }

    /// Takes a provider's own notification. Any reply but an error says that the money is recorded.
    public func notified(_ report: PaymentReport) -> Flow {
        let foreign = receive(report) { _, _ in .reply(.ok) }
        guard Trade.kind(ofID: report.reference) == .payment else { return foreign }
        return load(report.reference) { payment, _ in
            guard let payment, payment.provider == report.provider else { return foreign }
            return pay(payment, with: report)
        }
    }

    /// Pays a pending payment of a provider that has no money and no records of its own.
    public func pretendPaid(_ id: String, at provider: String) -> Flow {
        find(id) { payment in
            guard payment.kind == .payment, payment.provider == provider else {
                return Self.missing(id)
            }
            guard payment.state != .closed else {
                return .fail(.mismatch, "payment \(id) is closed")
            }
            return pay(
                payment, with: PaymentReport(provider: provider, transaction: id, fen: payment.fen))
        }
    }

    /// Money also counts if it arrives after its payment was closed.
    private func pay(_ payment: Trade, with given: PaymentReport) -> Flow {
        var report = given
        (report.reference, report.wallet, report.order) = (
            payment.id, payment.wallet, payment.order
        )
        let problem: CoreAnswer? =
            report.fen == payment.fen
            ? nil
            : .error(.mismatch, "payment \(payment.id) is of \(payment.fen) fen, not \(report.fen)")
        return receive(report, problem: problem) { _, receipt in
            guard receipt.state != .pending else {
                return .fail(.unknown, "receipt \(receipt.id) is not booked yet; try again")
            }
            let edit: @Sendable (inout Trade) -> Void = {
                guard $0.receipt.isEmpty else { return }
                let hasBought = receipt.state == .paid && !receipt.hasBoughtNothing
                $0.state = hasBought && Self.agree(receipt, $0) ? .paid : .unapplied
                ($0.receipt, $0.transaction) = (receipt.id, receipt.transaction)
                ($0.reason, $0.paidMs) = (receipt.reason, receipt.paidMs)
            }
            return change(payment, edit, then: show)
        }
    }
}
