import Cashier
import EdgeTypes
import NIOCore
import Strictness

/// `ORDER.PAY … WALLET` knows only the SKU's price, so the strict level 0.4 rejects it for a priced
/// order. The check costs a hop, and so it is left out at lower levels.
extension ServerLoop {
    /// The id of a wallet's payment that needs the check.
    final func guardedPayment(in payload: Payload) -> Text64? {
        guard case .walletPayment(let id, _, _) = payload, shared.settings.rules.has(.orderPrices)
        else { return nil }
        return id
    }

    final func pay(
        guarded request: Request, _ payload: Payload, then: @escaping (CoreAnswer) -> Void
    ) {
        guard let id = guardedPayment(in: payload), cashier.booksFacts || !knowsProtocol else {
            return ask(request, payload: payload, then: then)
        }
        run(cashier.problem(withPaying: request.order, payment: id)) { [self] found in
            if case .error = found { return then(found.ofRead) }
            ask(request, payload: payload, then: then)
        }
    }

    /// The same from any thread.
    package final func pay(guarded request: Request, _ payload: Payload) async -> CoreAnswer {
        await withCheckedContinuation { continuation in
            eventLoop.execute { [self] in
                guard !isHalted else {
                    return continuation.resume(returning: .error(.tryAgain, "the node is stopping"))
                }
                pay(guarded: request, payload) { continuation.resume(returning: $0) }
            }
        }
    }
}
