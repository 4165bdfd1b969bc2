import Cashier
import EdgeTypes
import Procedures
import Wallets

/// The queue of one provider's account. The coordinators of a node share it.
package typealias AccountQueue = ProviderQueue<Coordinator, Coordinator.Waiter>

/// Gives the cashier's work to the accounts' queues, and carries out their actions.
extension Coordinator {
    /// A procedure that waits for its turn. It resumes on its own coordinator's loop.
    package struct Waiter {
        fileprivate let coordinator: Coordinator
        fileprivate let resume: (_ hasTurn: Bool) -> Void
    }

    /// The cashier as of now. A procedure keeps the one with which it began.
    package var cashier: Cashier {
        settings.cashier(
            nowMs: host.wallMs, accounts: host.accounts,
            isPausing: host.isPausingPayments, salt: host.tradeSalt)
    }

    /// Runs a procedure of the cashier, unless the node stops.
    package func runCashier(
        _ make: (Cashier) -> CashierProcedure, then: @escaping (CoreAnswer) -> Void
    ) {
        guard !isHalted else { return then(.error(.tryAgain, "the node is stopping")) }
        run(make(cashier), then: then)
    }

    /// Has an open trade checked in the background.
    func enqueue(_ due: TradeDue) {
        stepQueue(of: host.accounts[due.provider]) { queue, _ in queue.add(due, from: self) }
    }

    func enqueue(_ payouts: WaitingPayouts) {
        stepQueue(of: host.accounts[payouts.provider]) { $0.add(payouts, from: self, nowMs: $1) }
    }

    /// - Parameter then: must call `done` when its procedure has ended.
    func takeTurn(
        for trade: Trade, then: @escaping (CoreAnswer, _ done: @escaping () -> Void) -> Void
    ) {
        // Work keeps the account with which it began, since a reload may give its name to another.
        let account = host.accounts[trade.provider]
        let waiter = Waiter(coordinator: self) { [self] hasTurn in
            guard hasTurn else { return then(ProviderResult.noTurn) {} }
            then(.ok) { [self] in stepQueue(of: account) { $0.returnTurn(of: trade, nowMs: $1) } }
        }
        stepQueue(of: account) { $0.requestTurn(for: trade, from: self, waiter, nowMs: $1) }
    }

    /// Calls a provider when the call's turn has come.
    func ask(_ call: ProviderCall, _ trade: Trade, then: @escaping (CoreAnswer) -> Void) {
        let account = host.accounts[trade.provider]
        let waiter = Waiter(coordinator: self) { [self] hasTurn in
            guard hasTurn else { return then(ProviderResult.noTurn) }
            callProvider(call, trade) { [self] answer in
                let policy = cashier.policy(for: trade)
                var judged = answer
                stepQueue(of: account) {
                    judged = $0.callEnded(call, trade, with: answer, policy, nowMs: $1)
                }
                then(judged)
            }
        }
        stepQueue(of: account) { $0.requestCall(call, trade, from: self, waiter, nowMs: $1) }
    }

    private func callProvider(
        _ call: ProviderCall, _ trade: Trade, then: @escaping (CoreAnswer) -> Void
    ) {
        guard trade.kind != .bill || bills.insert(trade.id).inserted else {
            return then(.error(.tryAgain, "the bill is being reconciled"))
        }
        host.call(call, trade) { [self] in
            bills.remove(trade.id)
            then($0)
        }
    }

    private func stepQueue(
        of account: ProviderAccount?, _ event: (inout AccountQueue, _ nowMs: Int64) -> Void
    ) {
        // The other loops may have shut down.
        guard !isHalted else { return }
        for action in host.stepQueue(of: account, event) {
            switch action {
            case .proceed(let waiter): waiter.coordinator.host.post { waiter.resume(true) }
            case .reject(let waiter): waiter.coordinator.host.post { waiter.resume(false) }
            case .check(let id, let lane, let owner):
                owner.host.post { owner.check(id, in: lane, of: account) }
            case .setTimer(let atMs):
                wait(ms: atMs - uptimeMs) { [self] in
                    stepQueue(of: account) { queue, _ in queue.timerFired(atMs: atMs) }
                }
            }
        }
    }

    private func check(_ id: String, in lane: CallLane, of account: ProviderAccount?) {
        guard !isHalted else { return }
        run(cashier.check(id)) { [self] _ in
            stepQueue(of: account) { $0.checkEnded(id, in: lane, nowMs: $1) }
        }
    }
}
