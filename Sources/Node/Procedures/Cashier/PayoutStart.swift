import EdgeTypes
import Wallets

/// `PAYOUT.CREATE`. With `keepsRejectedPayouts`, a payout that its wallet cannot make is recorded as
/// failed. A late copy of the request then cannot pay after its sender was told that it had not.
struct PayoutStart: CashierSteps {
    private enum State {
        case opening
        case recordingRejection(CoreAnswer)
    }

    private let cashier: Cashier
    private let payout: Trade
    private var state = State.opening

    init(_ cashier: Cashier, _ payout: Trade) { (self.cashier, self.payout) = (cashier, payout) }

    func begin() -> CashierMove<Flow> { .run(cashier.open(payout)) }

    func resume(with answer: CoreAnswer) -> CashierMove<Flow> {
        let value = answer.value
        return switch state {
        case .opening: .end(.reply(.body(value)))
        // Another copy of the request may have got through meanwhile.
        case .recordingRejection(let error):
            .end(Trade(value)?.state == .failed ? .reply(error) : cashier.open(payout))
        }
    }

    mutating func recover(from code: ErrorCode, _ text: String) -> CashierMove<Flow>? {
        guard case .opening = state, code == .insufficient || code == .frozen,
            cashier.keepsRejectedPayouts, cashier.booksFacts
        else { return nil }
        var failed = payout
        failed.state = .failed
        failed.reason =
            code == .frozen ? "the wallet was frozen or in debt" : "insufficient balance"
        state = .recordingRejection(.error(code, text))
        return .run(cashier.adding(failed))
    }
}
