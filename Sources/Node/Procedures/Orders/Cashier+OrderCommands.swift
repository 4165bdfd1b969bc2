import EdgeMachine
import EdgeMemory
import EdgeTypes
import Wallets

/// From the arguments of an `OrderCommand` to its state machines.
extension Cashier {
    public func run(_ command: OrderCommand, _ given: CommandArguments) throws(ArgumentError)
        -> Flow
    {
        let (id, actor) = (given.text("id") ?? "", given.actor.description)
        guard booksFacts || command == .details else {
            let version = ProtocolVersion.pricedOrders
            return .fail(
                .tryAgain, "this needs protocol \(version) on every node; finish the upgrade")
        }
        switch command {
        case .price: return try price(id, given)
        case .charge:
            let (request, region) = (try Self.request(given), given.region("wallet_region"))
            return quote(id) { charge($0, request: request, region: region, actor: actor) }
        case .complete: return quote(id, then: complete)
        case .details:
            return run(OrderQuote([id], self)) { $0.first.map(details) ?? details(reference: id) }
                .then { .reply($0.ofRead) }
        case .refund:
            let text = given.text("order") ?? ""
            guard let order = Self.order(text) else { return Self.missing(order: text) }
            if given["fen"] == nil, let id = given.text("request"), Self.readsAsAmount(id) {
                return .fail(
                    .badArgument,
                    "the request id \(id) looks like an amount, and all that is left would be "
                        + "refunded; give the id first and then the amount, or use another id")
            }
            let request = RefundRequest(
                id: self.id(.repayment, of: order, try Self.request(given)),
                fen: given["fen"] == nil ? nil : try given.fen(at: 2, "fen", in: Self.amounts),
                restock: Int64(given.number("restock") ?? 0),
                payer: given["from"] == nil ? "" : try Self.wallet(given, at: 4, "FROM"),
                actor: actor)
            return refund(order, request)
        }
    }

    private static let amounts: ClosedRange<Fen> = 0...Limits.amountFen

    /// Longer numbers are taken for ids, such as those of a Snowflake generator.
    private static func readsAsAmount(_ text: String) -> Bool {
        text.utf8.count <= 9 && text.utf8.allSatisfy { "0123456789.".utf8.contains($0) }
    }

    static func missing(order: String) -> Flow { .fail(.noOrder, "there is no order \(order)") }

    private func quote(_ order: String, then: @escaping @Sendable (PricedOrder) -> Flow) -> Flow {
        run(OrderQuote([order], self)) { $0.first.map(then) ?? Self.missing(order: order) }
    }

    private static func unpriced(_ order: PoolOrder) -> Flow {
        .fail(.mismatch, "\(order.name) was not priced with ORDER.PRICE")
    }

    // MARK: Ids

    /// It is on the shard of the order's escrow wallet.
    func id(_ kind: Trade.Kind, of order: OrderID, _ parts: String...) -> String {
        id(kind, ["order", order.text] + parts, payer: OrderAccount.escrow(of: order.text))
    }

    /// The shares of an order's fee before any refund. They are on the shard of the fee's wallet.
    func feeShares(of order: String, in wallet: String) -> FeeShares {
        FeeShares(id: id(.claim, ["fee shares", order], payer: wallet))
    }

    /// The id of the claim that leads from a shop's own number to its order.
    func id(ofReference reference: String) -> String { id(.claim, ["reference", reference, ""]) }

    // MARK: Price and details

    private func price(_ id: String, _ given: CommandArguments) throws(ArgumentError) -> Flow {
        func amount(_ name: String, at place: Int, _ what: StaticString) throws(ArgumentError)
            -> Fen?
        {
            given[name] == nil ? nil : try given.fen(at: place, what, in: Self.amounts)
        }
        var terms = OrderAccount.Terms()
        terms.payee = try Self.wallet(given, at: 1, "TO")
        let goodsFen = try amount("goods", at: 2, "GOODS")
        terms.shippingFen = try amount("shipping", at: 3, "SHIPPING") ?? 0
        terms.discountFen = try amount("discount", at: 4, "DISCOUNT") ?? 0
        guard (given["fee"] == nil) == (given["points"] == nil) else {
            throw ArgumentError("a fee needs its wallet and its basis points")
        }
        if given["fee"] != nil { terms.feeWallet = try Self.wallet(given, at: 5, "FEE") }
        terms.feeBasisPoints = Int64(given.number("points") ?? 0)
        terms.reference = given.text("reference") ?? ""
        return quote(id) { [terms] priced in
            var terms = terms
            terms.listedFen = priced.order.listedFen
            terms.goodsFen = goodsFen ?? terms.listedFen
            guard Self.amounts.contains(terms.totalFen) else {
                return .fail(
                    .badArgument,
                    "goods, shipping and discount come to \(terms.totalFen) fen, and must come to 0 "
                        + "to \(Limits.amountFen)")
            }
            return run(OrderPricing(priced, terms, self), then: details)
        }
    }

    @Sendable private func details(_ priced: PricedOrder) -> Flow {
        run(OrderLookup(priced, self)) { .reply($0.details) }
    }

    private func details(reference: String) -> Flow {
        load(id(ofReference: reference)) { claim, _ in
            claim.map { quote($0.order, then: details) } ?? Self.missing(order: reference)
        }
    }

    @Sendable private func complete(_ priced: PricedOrder) -> Flow {
        let order = priced.order
        guard let account = priced.account else { return Self.unpriced(order) }
        guard account.isPaid else {
            return Trade.kind(ofID: order.payment) == nil
                ? .fail(.mismatch, "\(order.name) has no money in escrow (it is \(order.state))")
                : .fail(.tryAgain, "the payment of \(order.name) is being booked; try again")
        }
        let edit: @Sendable (inout Trade) -> Void = {
            var account = OrderAccount($0)
            account?.complete(nowMs: nowMs)
            $0 = account?.trade ?? $0
        }
        return change(id: account.trade.id, edit) {
            details(PricedOrder(order: order, account: OrderAccount($0)))
        }
    }

    // MARK: Paying from a wallet

    private func charge(_ priced: PricedOrder, request: String, region: HomeRegion?, actor: String)
        -> Flow
    {
        let order = priced.order
        guard priced.account != nil else { return Self.unpriced(order) }
        let buyer = String(
            decoding: WalletName.text(user: order.user.utf8, in: region), as: UTF8.self)
        guard WalletName(buyer) != nil else { return .fail(.badArgument, WalletName.regionalRule) }
        var new = Trade.charge(
            id: id(.charge, ["charge", order.id.text, request], payer: buyer), order: order.id.text,
            fen: priced.totalFen, from: buyer)
        new.actor = actor
        @Sendable func reply(_ outcome: String) -> Flow { .reply(.body(.array([.text(outcome)]))) }
        let apply: Next = { charge in
            run(ChargeApply(charge, priced, self)) {
                reply($0.state == .failed ? "returned" : "paid")
            }
            .then {
                // The money has left the wallet, whatever the error says.
                guard case .error(_, let text) = $0 else { return .reply($0) }
                return .fail(.unknown, text)
            }
        }
        guard order.isReserved || order.state == "expired" else {
            return load(new.id) { known, _ in known.map(apply) ?? reply("returned") }
        }
        return add(new, then: apply).then {
            $0.errorCode == .insufficient ? reply("insufficient") : .reply($0)
        }
    }

    // MARK: Refunds

    private func refund(_ order: OrderID, _ request: RefundRequest) -> Flow {
        @Sendable func proceed(_ repayment: Repayment) -> Flow {
            request.mismatch(repayment).map(Flow.reply) ?? repay(repayment)
        }
        /// A copy of the request may have been accepted meanwhile, and taken what was refundable.
        @Sendable func find(otherwise: Flow) -> Flow {
            load(request.id) { known, _ in known.flatMap { Repayment($0) }.map(proceed) ?? otherwise
            }
        }
        let new = quote(order.text) { priced in
            run(OrderLookup(priced, self)) { plan(request, $0, then: proceed) }
        }
        return find(
            otherwise: new.then {
                [.badArgument, .insufficient].contains($0.errorCode)
                    ? find(otherwise: .reply($0)) : .reply($0)
            })
    }

    private func plan(
        _ request: RefundRequest, _ standing: OrderStanding,
        then: @escaping @Sendable (Repayment) -> Flow
    ) -> Flow {
        guard case .purchase(let payee) = standing.source else {
            return run(RefundPlanning(request, standing, fee: nil, self), then: then)
        }
        return run(PurchaseFee(standing.order.id, payee: payee, shards: shards)) {
            run(RefundPlanning(request, standing, fee: $0, self), then: then)
        }
    }

    /// Once a repayment is written, the reply is the repayment: later runs deal with any error.
    func repay(_ repayment: Repayment) -> Flow {
        guard let order = Self.order(repayment.trade.order) else {
            return Self.missing(order: repayment.trade.order)
        }
        let pending = Flow.reply(.body(repayment.reply))
        return run(RepaymentRun(repayment, of: order, self)) { .reply(.body($0.reply)) }.then {
            guard case .error(let code, let text) = $0 else { return .reply($0) }
            // The escrow lacks money only while that is on its way.
            let needsPerson =
                (code == .insufficient || code == .frozen)
                && !text.contains(OrderAccount.escrowPrefix)
            // The provider has paid a reported refund already, so the books must not lag for long.
            let isLate = repayment.isReported && nowMs - repayment.trade.createdMs > 600_000
            guard needsPerson || isLate else { return pending }
            return change(id: repayment.trade.id, { if $0.isOpen { $0.waiting = text } }) {
                .reply(.body((Repayment($0) ?? repayment).reply))
            }
            .then { $0.errorCode == nil ? .reply($0) : pending }
        }
    }

    /// `PAYMENT.RESOLVE` of a surplus whose refund the provider has rejected.
    func resolve(_ known: Repayment, as outcome: Trade.State, transaction: String, actor: String)
        -> Flow
    {
        let id = known.trade.id
        guard known.plan.way == .surplus, outcome == .succeeded,
            let order = Self.order(known.trade.order)
        else {
            return .fail(.badArgument, "\(id) follows its refund at the provider; resolve that")
        }
        guard known.trade.isOpen, !known.isSentByHand else { return resume(ofOrder: known.trade) }
        return find(known.plan.receipt) { receipt in
            load(RepaymentRun(known, of: order, self).refund(of: receipt).id) { refund, _ in
                guard refund?.state == .failed else {
                    return .fail(.mismatch, "the provider has not rejected \(id)")
                }
                var next = known.trade
                (next.transaction, next.actor) = (transaction, actor)
                return put(next, over: known.trade) {
                    $0.map { resume(ofOrder: $0) }
                        ?? .fail(.tryAgain, "\(id) has just changed; try again")
                }
            }
        }
    }

    /// Goes on with a pending charge or repayment.
    func resume(ofOrder trade: Trade) -> Flow {
        let shown = find(trade.id, then: show)
        if let repayment = Repayment(trade) { return repay(repayment).then { _ in shown } }
        return run(OrderQuote([trade.order], self)) { found in
            guard let priced = found.first, priced.account != nil else {
                // A restore has lost the order, so the buyer gets the money back.
                return change(trade, { if $0.isOpen { $0.state = .failed } }, then: show)
            }
            return run(ChargeApply(trade, priced, self), then: show)
        }
    }

    // MARK: ORDER.REFUND

    /// Replies with a text if `ORDER.REFUND` of this amount would record a refund of money that the
    /// cashier has taken or that is in escrow, and otherwise with null.
    public func problem(withRecording fen: Fen, on order: OrderID, payment: Text64?) -> Flow {
        run(OrderQuote([order.text], self)) { found in
            guard let priced = found.first,
                priced.account != nil || (fen > 0 && !providers.isEmpty),
                payment == nil || payment?.description == priced.order.payment
            else { return .reply(.body(.null)) }
            return run(OrderLookup(priced, self)) { standing in
                let isTaken =
                    standing.funded.map { fen > 0 || $0.refundableFen > 0 }
                    ?? (fen > 0 && (standing.receipt != nil || standing.state == "paying"))
                let text =
                    "ORDER.REFUND only records, and the buyer of order \(order.text) gets no money; "
                    + "use REFUND.CREATE (`downpour refund create`)"
                return .reply(.body(isTaken ? .text(text) : .null))
            }
        }
    }
}
