import Cashier
import EdgeMachine
import EdgeTypes
import NIOCore
import Procedures
import Strictness

/// `ORDER.REFUND` sends nothing back of what the cashier has taken or what waits in escrow. The
/// strict setting rejects it there, and otherwise it is carried out with a warning.
extension ServerLoop {
    /// `then` gets the reply and the warning, if there is one.
    final func record(
        refund request: Request, _ payload: Payload, then: @escaping (CoreAnswer, String?) -> Void
    ) {
        let rules = shared.settings.rules
        run(check(request, payload)) { [self] found in
            if case .error = found, rules.has(.recordedRefunds) { return then(found.ofRead, nil) }
            var warning: String?
            if case .body(.text(let problem)) = found {
                if rules.rejects(.recordedRefunds, problem) {
                    return then(.error(.badArgument, problem), nil)
                }
                warning = problem
            }
            ask(request, payload: payload) { [warning] in then($0, warning) }
        }
    }

    /// The same from any thread.
    package final func record(refund request: Request, _ payload: Payload) async -> (
        answer: CoreAnswer, warning: String?
    ) {
        await withCheckedContinuation { continuation in
            eventLoop.execute { [self] in
                record(refund: request, payload) { continuation.resume(returning: ($0, $1)) }
            }
        }
    }

    /// Logs the warning in the background. A flood of refunds is only sampled.
    final func warn(aboutRecording request: Request, _ payload: Payload) {
        guard cashierWork.refundChecks < CashierWork.checkLimit else { return }
        cashierWork.refundChecks += 1
        let flow = check(request, payload)
        eventLoop.execute { [self] in
            run(flow) { [self] found in
                cashierWork.refundChecks -= 1
                guard case .body(.text(let problem)) = found else { return }
                shared.settings.rules.report(.recordedRefunds, problem)
            }
        }
    }

    private final func check(_ request: Request, _ payload: Payload) -> CashierProcedure {
        let payment: Text64? =
            if case .namedRefund(let named) = payload { named.payment } else { nil }
        return cashier.problem(
            withRecording: request.amountFen, on: request.order, payment: payment)
    }
}
