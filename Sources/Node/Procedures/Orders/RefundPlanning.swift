import EdgeMachine
import EdgeMemory
import EdgeTypes
import Wallets

/// The arguments of `REFUND.CREATE`.
struct RefundRequest: Sendable {
    /// The id of its repayment.
    var id: String
    /// Nil for all that is refundable.
    var fen: Fen?
    var restock: Int64
    /// Empty unless it stands in for the payee.
    var payer: String
    var actor: String

    /// The error for a request id that was used with other values.
    func mismatch(_ known: Repayment) -> CoreAnswer? {
        // The provider does not know the units of a refund that a restore has lost.
        let knownUnits = known.isReported ? restock : known.plan.restock
        guard (fen ?? known.trade.fen, restock) != (known.trade.fen, knownUnits) else {
            return nil
        }
        return .error(
            .mismatch,
            "this request id has refunded \(known.trade.fen) fen with RESTOCK "
                + "\(known.plan.restock) on order \(known.trade.order); use a new one")
    }
}

/// Decides the way of a new refund, checks that it can be made, and writes its repayment.
///
/// A refund that these checks reject leaves no trace, so its request id can be used again.
struct RefundPlanning: CashierSteps {
    private typealias Need = (wallet: String, fen: Fen)

    private enum State {
        case checking(Need, others: ArraySlice<Need>)
        case adding
    }

    private var state = State.adding
    private var plan = Repayment.Plan(.outside)
    private let request: RefundRequest
    private let standing: OrderStanding
    private let fee: PurchaseFee.Found?
    private let cashier: Cashier

    /// - Parameter fee: of an order that was paid with `ORDER.PAY … WALLET … FEE`.
    init(
        _ request: RefundRequest, _ standing: OrderStanding, fee: PurchaseFee.Found?,
        _ cashier: Cashier
    ) {
        (self.request, self.standing, self.fee, self.cashier) = (request, standing, fee, cashier)
    }

    private var fen: Fen { request.fen ?? standing.refundableFen }
    private var order: PoolOrder { standing.order }

    mutating func begin() -> CashierMove<Repayment> {
        if let problem { return .fail(problem) }
        var needs: [Need] = []
        switch standing.source {
        case .unpaid, .paying, .outside: break
        case .charge(let charge): (plan.way, plan.wallet) = (.wallet, charge.wallet)
        case .receipt(let receipt) where !cashier.providers.contains(receipt.provider):
            (plan.way, plan.wallet) = (.booked, "external:" + receipt.provider)
        case .receipt(let receipt):
            (plan.way, plan.receipt) = (standing.funded == nil ? .receipt : .cashier, receipt.id)
            if standing.funded == nil { needs = [(receipt.wallet, fen)] }
        case .purchase(let payee):
            let (feeFen, doneFen) = (fee?.fen ?? 0, order.refundedFen)
            plan.extraFen =
                feeFen.part(doneFen + fen, of: order.listedFen)
                - feeFen.part(doneFen, of: order.listedFen)
            (plan.way, plan.wallet, plan.payer) = (.purchase, payee, fee?.wallet ?? "")
            needs = [(payee, fen - plan.extraFen), (plan.payer, plan.extraFen)]
        }
        if let account = standing.funded {
            let (payeeFen, feeFen) = account.shares(ofRefund: fen)
            plan.payer = payeeFen + feeFen > 0 ? request.payer : ""
            needs =
                plan.payer.isEmpty
                ? [(account.terms.payee, payeeFen), (account.terms.feeWallet, feeFen)]
                : [(plan.payer, payeeFen + feeFen)]
        }
        plan.restock = request.restock
        return check(needs.filter { $0.fen > 0 && !$0.wallet.hasPrefix("external") }[...])
    }

    private var problem: CoreAnswer? {
        if case .paying = standing.source {
            return .error(.tryAgain, "the payment of \(order.name) is being booked; try again")
        }
        let (restFen, soldUnits) = (standing.refundableFen, order.quantity - order.restocked)
        let text: String
        if case .unpaid = standing.source {
            text = "\(order.name) is not paid (it is \(order.state))"
        } else if fen > restFen || (fen == 0 && request.restock == 0) {
            text =
                (fen > restFen
                    ? "refund of \(fen) fen exceeds the \(restFen) fen still refundable on "
                    : restFen > 0
                        ? "a refund of 0 fen without RESTOCK changes nothing on "
                        : "nothing is left to refund on ") + order.name + advice
        } else if request.restock > soldUnits {
            text =
                "RESTOCK \(request.restock) exceeds the \(soldUnits) units still sold on \(order.name)"
        } else if !request.payer.isEmpty, standing.funded == nil {
            text = "FROM needs an order that was priced with ORDER.PRICE"
        } else if fen > 0, standing.refunds.count >= Trade.refundLimit {
            text = "\(order.name) has had \(Trade.refundLimit) refunds"
        } else {
            return nil
        }
        return .error(.badArgument, text)
    }

    private var advice: String {
        guard standing.funded == nil, standing.recordedFen > 0, let receipt = standing.receipt
        else { return "" }
        return "; ORDER.REFUND has recorded \(standing.recordedFen) fen, and if the payer did not "
            + "get those, send them with PAYMENT.REFUND \(receipt.id)"
    }

    private mutating func check(_ needs: ArraySlice<Need>) -> CashierMove<Repayment> {
        guard let need = needs.first else {
            state = .adding
            let new = Repayment(
                id: request.id, order: order.id, fen: fen, plan: plan, actor: request.actor)
            return .perform(.add(new.trade))
        }
        state = .checking(need, others: needs.dropFirst())
        return .perform(
            .step(.send(WalletCommand.info.declared, ["wallet": Array(need.wallet.utf8)])))
    }

    mutating func resume(with answer: CoreAnswer) -> CashierMove<Repayment> {
        switch state {
        case .checking(let need, let others):
            let (name, balance) = (need.wallet.debugDescription, answer.number("balance") ?? 0)
            if answer.text("frozen") != nil {
                return .reject(.frozen, "wallet \(name) is frozen, and cannot pay this refund")
            }
            guard balance >= need.fen else {
                return .reject(
                    .insufficient,
                    "wallet \(name) has \(balance) fen, and cannot pay its \(need.fen) fen of this refund"
                )
            }
            return check(others)
        case .adding:
            guard let repayment = answer.trade.flatMap({ Repayment($0) }) else {
                return .reject(.unknown, "the refund's record is damaged")
            }
            return .end(repayment)
        }
    }
}
