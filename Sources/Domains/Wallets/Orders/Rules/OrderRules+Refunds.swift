import EdgeMemory
import EdgeTypes

/// Refunds. One that these rules reject leaves no trace, so its request id can be used again.
extension OrderRules {
    public enum Refunding: Sendable {
        /// The request has this record. Carry it on if it is pending.
        case known(Repayment)
        /// The order's entry is all that this refund has. The record only shows it.
        case recorded(Repayment)
        /// No money moves, so the pools decide it alone.
        case inPools
        case begin(NewRefund)
        /// The request is for all that is left of a cart. See `rest`.
        case ofCart
    }

    public struct NewRefund: Sendable {
        public var repayment: Repayment
        /// What wallets must pay. The rest is in the order's escrow, or is not ours to send.
        public var debits: [(wallet: String, fen: Fen)] = []
        /// False for an `ORDER.REFUND` of a purchase without a fee, which is only the order's entry.
        public var hasRecord = true
        /// True if the order has its entry already, and only the record and its event are missing.
        public var isRepeat = false
    }

    /// `REFUND.CREATE` and `ORDER.REFUND`.
    public static func refund(_ request: RefundRequest, _ view: OrderView) throws(OrderHalt)
        -> Refunding
    {
        guard request.hasSoundNumbers else { return .inPools }
        try view.require([.account, .source, .requested])
        if request.onlyRecords { try checkRecordable(request, view) }
        if let known = view.requested { return .known(known) }
        // A failed refund may have restocked its units under its own id.
        if let made = view.order.namedRefund, made.fen != 0 || !request.namesRefund {
            return try repeated(request, of: made, view)
        }
        if request.onlyRecords {
            try checkPaid(view)
            guard case .purchase = view.source, request.fen != 0 else { return .inPools }
        }
        if request.fen == nil, view.namesCart {
            guard request.restock == 0, !request.namesRefund else { throw view.rejection(.isCart) }
            return .ofCart
        }
        return .begin(try begin(request, view))
    }

    /// A line's part in its cart's refund, with its amount; nil if the line has nothing left.
    public static func rest(_ request: RefundRequest, ofLine view: OrderView) throws(OrderHalt)
        -> RefundRequest?
    {
        try view.require([.account, .source, .requested])
        var part = request
        if let knownFen = view.requested?.fen ?? view.order.namedRefund?.fen {
            part.fen = max(0, knownFen)
            return part
        }
        try checkPaid(view)
        if view.receipt != nil { try view.require(.history) }
        part.fen = view.refundableFen
        return view.refundableFen > 0 ? part : nil
    }

    /// `PAYMENT.REFUND` of a receipt that has bought this order. A receipt knows no cart's lines.
    public static func check(refundingReceiptOf view: OrderView) throws(OrderHalt) {
        if view.namesCart { throw view.rejection(.refundedByLines) }
    }

    /// Checks a refund that has neither a record nor an entry yet, and chooses its way.
    public static func begin(_ request: RefundRequest, _ view: OrderView) throws(OrderHalt)
        -> NewRefund
    {
        try view.require([.account, .source])
        try checkPaid(view)
        if !view.holds.isEmpty || (view.funded == nil && view.receipt != nil) {
            try view.require(.history)
        }
        let fen = request.fen ?? view.refundableFen
        try check(request, fen: fen, view)
        var plan = Repayment.Plan(.outside)
        var debits: [(wallet: String, fen: Fen)] = []
        switch view.source {
        case .unpaid, .paying, .lost, .outside: break
        case .charge(let payer): (plan.way, plan.destination) = (.wallet, payer)
        case .receipt(let receipt):
            try view.require(.providers)
            if view.providers.contains(receipt.provider) {
                (plan.way, plan.receipt) = (view.funded == nil ? .receipt : .cashier, receipt.id)
                debits = [(receipt.wallet, fen)]
            } else {
                (plan.way, plan.destination) = (.booked, "external:" + receipt.provider)
            }
        case .purchase(let payee):
            let shareFen = try feeShare(of: request, fen: fen, view)
            plan = Repayment.Plan(seller: payee, feeWallet: view.fee?.wallet, feeFen: shareFen)
            debits = [(payee, fen - shareFen), (plan.feeWallet, shareFen)]
        }
        if let account = view.funded {
            let (payeeFen, feeFen) = account.shares(ofRefund: fen)
            plan.payer = payeeFen + feeFen > 0 ? request.payer : ""
            debits =
                plan.payer.isEmpty
                ? [(account.terms.payee, payeeFen), (account.terms.feeWallet, feeFen)]
                : [(plan.payer, payeeFen + feeFen)]
        }
        debits.removeAll { $0.fen == 0 }
        precondition(debits.allSatisfy { $0.fen > 0 }, "a refund pays a wallet that was paid")
        precondition(debits.reduce(0) { $0 + $1.fen } <= fen, "a refund takes more than it returns")
        return NewRefund(
            repayment: repayment(request, fen: fen, plan, view), debits: debits,
            hasRecord: hasRecord(request, view))
    }

    /// A pending record with this plan.
    static func repayment(
        _ request: RefundRequest, fen: Fen, _ plan: Repayment.Plan, _ view: OrderView
    )
        -> Repayment
    {
        var new = Repayment(
            id: request.id, order: view.order.id.text, fen: fen, plan: plan, actor: request.actor)
        (new.plan.restock, new.stage) = (request.restock, .paying)
        if view.order.recordsRequestIDs, !request.namesRefund { new.request = request.name }
        return new
    }

    static func hasRecord(_ request: RefundRequest, _ view: OrderView) -> Bool {
        !request.onlyRecords || (request.fen != 0 && (view.bookedFee != nil || view.fee != nil))
    }

    /// The share of a purchase's fee. It depends on the earlier refunds, so those must have ended.
    private static func feeShare(of request: RefundRequest, fen: Fen, _ view: OrderView)
        throws(OrderHalt) -> Fen
    {
        try view.require(.fee)
        guard let fee = view.fee, fen > 0 else { return 0 }
        if let other = fee.pending, other.id != request.id {
            throw view.rejection(.refundUnderWay(other))
        }
        return FeeRate(feeFen: fee.fen, of: view.order.paidFen).share(
            of: fen, above: view.refundableFen - fen,
            keptFen: fee.shares.keptFen(of: fee.fen, before: request.id))
    }

    // MARK: Checks

    /// Throws if to record this refund would leave the buyer without money that the books still have.
    private static func checkRecordable(_ request: RefundRequest, _ view: OrderView)
        throws(OrderHalt)
    {
        let hasAmount = request.fen != 0
        if view.funded.map({ hasAmount || $0.refundableFen > 0 })
            ?? (hasAmount && view.receipt != nil)
        {
            throw view.rejection(.onlyRecords)
        }
    }

    /// An unpaid order is rejected here, since a payment could reach its shard before the refund.
    private static func checkPaid(_ view: OrderView) throws(OrderHalt) {
        switch view.source {
        case .unpaid:
            throw view.rejection(.notPaid(view.order.state, hasDue: !view.order.due.isEmpty))
        case .paying: throw view.rejection(.beingPaid)
        case .lost: throw view.rejection(.paymentLost)
        case .charge, .receipt, .purchase, .outside: break
        }
    }

    private static func check(_ request: RefundRequest, fen: Fen, _ view: OrderView)
        throws(OrderHalt)
    {
        // The provider may have given this very money back already.
        if fen > 0, let hold = view.cases.first(where: { $0.problem != .rejected }) {
            throw view.rejection(.held(byCase: hold.id))
        }
        let (restFen, soldUnits) = (view.refundableFen, view.order.quantity - view.order.restocked)
        if fen > restFen {
            throw view.rejection(.exceeds(fen, refundableFen: restFen, advice: try advice(view)))
        }
        if fen == 0, request.restock == 0 {
            throw view.rejection(.changesNothing(hasRest: restFen > 0, advice: try advice(view)))
        }
        if request.restock > soldUnits {
            throw view.rejection(.exceedsUnits(request.restock, sold: soldUnits))
        }
        if !request.payer.isEmpty, view.funded == nil { throw view.rejection(.payerNeedsPrice) }
        if fen > 0, view.funded?.refunds.count ?? view.refunds.count >= Trade.refundLimit {
            throw view.rejection(.tooManyRefunds)
        }
    }

    private static func advice(_ view: OrderView) throws(OrderHalt) -> String {
        try view.require(.history)
        if view.owedFen > 0 {
            return "; \(view.owedFen) fen are owed in a rejected refund, so decide its case"
        }
        guard view.funded == nil, view.recordedFen > 0, let receipt = view.receipt else {
            return ""
        }
        return "; ORDER.REFUND has recorded \(view.recordedFen) fen, and if the payer did not "
            + "get those, send them with PAYMENT.REFUND \(receipt.id)"
    }

    // MARK: Retries

    /// Throws unless a request asks for the refund that has its id.
    public static func check(_ request: RefundRequest, repeats known: Repayment, of order: OrderID)
        throws(OrderHalt)
    {
        // The provider does not know the units of a refund that a restore has lost.
        guard request.fen ?? known.fen == known.fen,
            known.isReported || request.restock == known.plan.restock
        else { throw .rejected(.otherRefund(fen: known.fen, restock: known.plan.restock), order) }
    }

    /// The request id has an entry of the order, and no record.
    private static func repeated(
        _ request: RefundRequest, of made: (fen: Fen, restock: Int64), _ view: OrderView
    ) throws(OrderHalt) -> Refunding {
        var plan = Repayment.Plan(.outside)
        switch view.source {
        case .purchase(let payee): plan = Repayment.Plan(seller: payee, feeWallet: nil, feeFen: 0)
        case .outside where !request.onlyRecords && !view.order.mayHaveForgottenPurchase: break
        default:
            guard request.onlyRecords else { throw view.rejection(.usedRequest) }
            return .inPools
        }
        guard made.fen >= 0 else { throw view.rejection(.usedRequest) }
        var shown = repayment(request, fen: made.fen, plan, view)
        shown.plan.restock = made.restock
        try check(request, repeats: shown, of: view.order.id)
        // A crash between a purchase's entry and its record must not cost the event.
        if plan.way == .purchase, !shown.request.isEmpty, hasRecord(request, view) {
            return .begin(NewRefund(repayment: shown, isRepeat: true))
        }
        return .recorded(shown)
    }

    // MARK: Payments that bought nothing

    /// A refund with `PAYMENT` that names another payment than the order's. The pools record it.
    ///
    /// - Parameter isCashiers: true if the cashier has a receipt or a charge of that payment.
    public static func check(
        returning payment: String, isCashiers: Bool, _ request: RefundRequest, _ view: OrderView
    ) throws(OrderHalt) {
        precondition(payment != view.order.payment, "the payment has bought the order")
        // Until the order has refused the payment, it could be bought by it before the refund arrives.
        let (order, due) = (view.order, view.order.due.map(\.payment.description))
        if order.isPayable, order.namedRefund == nil, request.fen != 0, !due.contains(payment),
            due.count < DuePayment.listed
        {
            throw view.rejection(.noSuchPayment(payment))
        }
        guard !request.onlyRecords else { return }
        guard request.fen != nil, request.restock == 0, request.payer.isEmpty else {
            throw view.rejection(.returnNeedsAmount)
        }
        try view.require(.requested)
        guard view.requested == nil else { throw view.rejection(.usedRequest) }
        if isCashiers { throw view.rejection(.returnedByCashier(payment)) }
    }

    /// The return of a receipt's share that has not bought its priced order.
    public static func surplus(of receipt: PaymentReceipt, for account: OrderAccount, as id: String)
        -> Repayment
    {
        var plan = Repayment.Plan(.surplus)
        (plan.receipt, plan.dueFen) = (receipt.id, account.enteredFen)
        plan.destination = "external:" + receipt.provider
        return Repayment(id: id, order: account.order, fen: account.fen, plan: plan, actor: "")
    }
}
