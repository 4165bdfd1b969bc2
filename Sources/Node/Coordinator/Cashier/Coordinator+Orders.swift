import Cashier
import EdgeTypes
import Strictness

/// Checks the two commands of the pools that can contradict the cashier's books.
///
/// `ORDER.PAY … WALLET` knows only the SKU's price, so it would underpay a priced order.
/// `ORDER.REFUND` only records, and returns nothing of what the cashier has taken.
extension Coordinator {
    /// The most refunds that are checked in the background at once. A flood is only sampled.
    private static let backgroundCheckLimit = 32

    /// True if a client's request must go through `run(checking:)`. The checks cost a hop, so a
    /// request waits for one only under a rule that can reject it.
    ///
    /// Without its rule, a refund is checked in the background for the sake of the warning.
    package func holdsForCheck(_ request: Request, _ payload: Payload) -> Bool {
        if case .walletPayment = payload { return settings.rules.has(.orderPrices) }
        guard request.operation == .orderRefund, mayHaveTrades else { return false }
        if settings.rules.has(.recordedRefunds) { return true }
        guard refundChecks < Self.backgroundCheckLimit else { return false }
        refundChecks += 1
        let check = check(refund: request, payload)
        host.post { [self] in
            run(check) { [self] found in
                refundChecks -= 1
                guard case .body(.text(let problem)) = found else { return }
                _ = settings.rules.rejects(.recordedRefunds, problem)
            }
        }
        return false
    }

    /// Sends a payment or a refund to the pools, unless a rule rejects it.
    ///
    /// - Parameter then: also gets the problem of a refund that passed because its rule is off.
    package func run(
        checking request: Request, _ payload: Payload,
        then: @escaping (CoreAnswer, _ warning: String?) -> Void
    ) {
        if request.operation == .orderRefund { return record(refund: request, payload, then: then) }
        guard case .walletPayment(let id, _, _) = payload, settings.rules.has(.orderPrices),
            cashier.booksFacts || !host.knowsProtocol
        else { return ask(request, payload) { then($0, nil) } }
        run(cashier.problem(withPaying: request.order, payment: id)) { [self] found in
            if case .error = found { return then(found.ofRead, nil) }
            ask(request, payload) { then($0, nil) }
        }
    }

    /// False during an upgrade from a release without the cashier. No trade exists then, and a read of
    /// one would get `TRYAGAIN` until the last node is upgraded.
    private var mayHaveTrades: Bool {
        !host.knowsProtocol || host.spoken >= ProtocolVersion.liveShop
    }

    private func record(
        refund request: Request, _ payload: Payload, then: @escaping (CoreAnswer, String?) -> Void
    ) {
        guard mayHaveTrades else { return ask(request, payload) { then($0, nil) } }
        let rules = settings.rules
        run(check(refund: request, payload)) { [self] found in
            if case .error = found, rules.has(.recordedRefunds) { return then(found.ofRead, nil) }
            let problem: String? = if case .body(.text(let text)) = found { text } else { nil }
            if let problem, rules.rejects(.recordedRefunds, problem) {
                return then(.error(.badArgument, problem), nil)
            }
            ask(request, payload) { then($0, problem) }
        }
    }

    private func check(refund request: Request, _ payload: Payload) -> CashierProcedure {
        let payment: Text64? =
            if case .namedRefund(let named) = payload { named.payment } else { nil }
        return cashier.problem(
            withRecording: request.amountFen, on: request.order, payment: payment)
    }
}
