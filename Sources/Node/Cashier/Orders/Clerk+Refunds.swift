import EdgeMachine
import EdgeMemory
import EdgeTypes
import Procedures
import Wallets

/// Begins the refunds of `REFUND.CREATE` and `ORDER.REFUND`, as `OrderRules` decides them.
extension Clerk {
    private enum Begun: Sendable {
        /// The record may be pending. An `ORDER.REFUND` that its shard has made has none.
        case made(Repayment?)
        case repeated(Repayment)
        /// The order's shard gets the request as it came.
        case inPools
        case ofCart
    }

    /// `REFUND.CREATE`.
    func refund(_ id: OrderID, _ request: RefundRequest) throws -> Repayment {
        switch try begin(request, of: id) {
        case .made(let known?), .repeated(let known):
            let latest = try repay(known)
            return latest.state == .failed ? try shown(failed: latest) : latest
        case .ofCart: return try refund(cart: id, request)
        case .made(nil), .inPools: preconditionFailure("a refund has no record")
        }
    }

    /// `ORDER.REFUND`. Nil if the order's shard is to get the request as it came.
    func record(_ id: OrderID, _ request: RefundRequest) throws -> Outcome? {
        let begun: Begun
        do { begun = try begin(request, of: id) } catch let rejection as Rejection
            where rejection.code == .insufficient || rejection.isOfFrozenWallet
        {
            return .insufficient
        }
        let (known, outcome): (Repayment, Outcome)
        switch begun {
        case .inPools: return nil
        case .ofCart: preconditionFailure("ORDER.REFUND has an amount")
        case .made(nil): return .refunded
        case .made(let new?): (known, outcome) = (new, .refunded)
        case .repeated(let earlier): (known, outcome) = (earlier, .repeat)
        }
        let latest = try repay(known)
        guard !latest.isOpen else {
            var state = "refund \(latest.id) is pending"
            if case .other(let cause)? = latest.waiting { state += ": \(cause)" }
            throw Rejection(.unknown, state + "; retry with the same request id")
        }
        guard latest.state == .succeeded else { throw Rejection(.badArgument, latest.reason) }
        return outcome
    }

    private func begin(_ request: RefundRequest, of id: OrderID) throws -> Begun {
        let begun = try once { try findOrBegin(request, of: id) }
        if case .repeated(let known) = begun {
            try decide { try OrderRules.check(request, repeats: known, of: id) }
        }
        return begun
    }

    private func findOrBegin(_ request: RefundRequest, of id: OrderID) throws -> Begun {
        var hasRecalled = false
        while true {
            var (found, isInsufficient): (OrderView?, Bool) = (nil, false)
            if Cashier.takesSteps(id), let step = request.step {
                let answer = try send(.refund(step), to: id)
                if answer == .outcome(.refunded) { return .made(nil) }
                if let trade = answer.flatMap({ Trade($0.value) }) {
                    return .made(try decode(Repayment.self, trade))
                }
                isInsufficient = answer == .outcome(.insufficient)
                if isInsufficient, request.onlyRecords { throw Rejection.uncovered }
                found = try answer.flatMap { OrderView($0.value) }.map(withAccount)
            }
            guard var view = try found ?? self.view(of: id.text, refund: request.name) else {
                // The record of a refund outlives an order that a restore has lost.
                guard let known = try load(Repayment.self, request.id) else {
                    throw Rejection.missing(order: id.text)
                }
                return .repeated(known)
            }
            if let outcome = try outcome(ofNamed: request, view) { return .repeated(outcome) }
            do {
                let new: OrderRules.NewRefund
                switch try decide(&view, for: request, { try OrderRules.refund(request, $0) }) {
                case .known(let known): return .repeated(known)
                case .recorded(let shown): return .repeated(ended(shown))
                case .inPools: return .inPools
                case .ofCart: return .ofCart
                case .begin(let decided): new = decided
                }
                guard new.hasRecord else { return .inPools }
                // With the shares of earlier refunds in memory, the shard makes this one in one step.
                if found != nil, view.books != nil, !hasRecalled, let shares = view.fee?.shares {
                    hasRecalled = true
                    try change(add(shares)) { $0.recall() }
                    continue
                }
                for debit in new.debits { try require(debit.fen, in: debit.wallet) }
                if isInsufficient { throw Rejection.uncovered }
                let (saved, isNew) = try insert(new.repayment)
                return isNew && !new.isRepeat ? .made(saved) : .repeated(saved)
            } catch let rejection as Rejection {
                if let other = view.fee?.pending, rejection.code == .tryAgain,
                    try !repay(other).isOpen
                {
                    continue
                }
                // A copy of the request may have been accepted meanwhile, and taken what was refundable.
                guard [.badArgument, .insufficient, .frozen].contains(rejection.code),
                    !request.onlyRecords || view.fee != nil,
                    let known = try load(Repayment.self, request.id)
                else { throw rejection }
                return .repeated(known)
            }
        }
    }

    /// A refund that has no record, as its caller sees it.
    private func ended(_ refund: Repayment) -> Repayment {
        var shown = refund
        (shown.state, shown.actor) = (.succeeded, "")
        (shown.stored.createdMs, shown.stored.endedMs) = (cashier.nowMs, cashier.nowMs)
        return shown
    }

    /// Throws unless a refund may be recorded for a payment that it names.
    ///
    /// - Returns: false if that payment has bought the order, so that the refund is an ordinary one.
    func isDue(_ payment: String, of id: OrderID, _ request: RefundRequest) throws -> Bool {
        try once {
            var view = try find(order: id.text, refund: request.name)
            guard payment != view.order.payment else { return false }
            let isCashiers =
                try !request.onlyRecords
                && (funds(payment, for: id) != nil
                    || source(paying: id, as: payment, hasBought: false) != nil)
            try decide(&view, for: request) {
                try OrderRules.check(returning: payment, isCashiers: isCashiers, request, $0)
            }
            return true
        }
    }

    /// `REFUND.CREATE … PAYMENT`: records that the caller has returned a payment that bought nothing.
    func refund(due payment: String, of id: OrderID, _ request: RefundRequest) throws -> Repayment {
        guard try isDue(payment, of: id, request), let fen = request.fen else {
            return try refund(id, request)
        }
        try record(refund: request.name, on: id.text, fen: fen, payment: payment)
        return ended(
            Repayment(id: request.id, order: id.text, fen: fen, plan: .init(.outside), actor: ""))
    }

    func require(_ fen: Fen, in name: String) throws {
        guard fen > 0, WalletName(name)?.kind != .external else { return }
        let (payer, quoted) = (try wallet(name), name.debugDescription)
        guard !payer.isFrozen else {
            var rejection = Rejection(
                .frozen, "wallet \(quoted) is frozen, and cannot pay this refund")
            rejection.isOfFrozenWallet = true
            throw rejection
        }
        guard payer.balanceFen >= fen else {
            throw Rejection(
                .insufficient,
                "wallet \(quoted) has \(payer.balanceFen) fen, and cannot pay its \(fen) fen of this refund"
            )
        }
    }
}

extension Rejection {
    fileprivate static let uncovered = Self(
        .insufficient, "the wallets that were paid could not cover this refund")
}
