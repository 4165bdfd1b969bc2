import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Procedures
import Wallets

/// From the arguments of an `OrderCommand` to its procedure.
extension Cashier {
    static let amounts: ClosedRange<Fen> = 0...Limits.amountFen

    public func run(_ command: OrderCommand, _ given: CommandArguments) throws(ArgumentError)
        -> CashierProcedure
    {
        let (id, actor) = (given.text("id") ?? "", given.actor.description)
        switch command {
        case .price:
            let (terms, goodsFen) = try Self.terms(given)
            return CashierProcedure(self) {
                try $0.details($0.price(id, terms, goodsFen: goodsFen))
            }
        case .charge:
            let (request, region) = (try given.requestID(), given.region("wallet_region"))
            return CashierProcedure(self) {
                let outcome = try $0.charge(
                    $0.quote(id), request: request, region: region, actor: actor)
                return .body(.array([.text(outcome.rawValue)]))
            }
        case .complete: return CashierProcedure(self) { try $0.details($0.complete(id)) }
        case .details:
            return CashierProcedure(self) { clerk in
                try clerk.reading {
                    try clerk.details(clerk.quote([id]).first ?? clerk.quote(reference: id))
                }
            }
        case .refund: return try refund(given)
        }
    }

    private func rejecting(_ rejection: Rejection) -> CashierProcedure {
        CashierProcedure(self) { _ in throw rejection }
    }

    private func refund(_ given: CommandArguments) throws(ArgumentError) -> CashierProcedure {
        let text = given.text("order") ?? ""
        guard let order = Self.order(text) else { return rejecting(.missing(order: text)) }
        if given["fen"] == nil, let id = given.text("request"), Self.readsAsAmount(id) {
            let text =
                "the request id \(id) looks like an amount, and all that is left would be "
                + "refunded; give the id first and then the amount, or use another id"
            return rejecting(Rejection(.badArgument, text))
        }
        let long = try given.requestID()
        let name = Array(long.utf8).withUnsafeBytes { RequestID.shortened($0) }.description
        let request = RefundRequest(
            id: id(.repayment, of: order.text, name),
            fen: given["fen"] == nil ? nil : try given.fen(at: 2, "fen", in: Self.amounts),
            restock: Int64(given.number("restock") ?? 0),
            payer: given["from"] == nil ? "" : try given.innerWallet(at: 4, "FROM"),
            actor: given.actor.description, name: name)
        let payment = given.text("payment")
        return CashierProcedure(self) { clerk in
            var request = request
            // An earlier order's repayment has the hash of a long request id, and so has its refund
            // at a provider. The order knows only the shortened id, which counts where it can pay.
            if !order.hasOwnBooks, long != name, try clerk.load(request.id) == nil {
                let earlier = id(.repayment, of: order.text, long)
                var standing: OrderStanding?
                if try clerk.load(earlier) == nil {
                    standing = try clerk.standing(of: clerk.quote(order.text, refund: Text64(name)))
                }
                switch standing?.source {
                case .purchase, .outside: break
                case .unpaid, .paying, .charge, .receipt, nil: request.id = earlier
                }
            }
            if let payment {
                return try .body(clerk.refund(due: payment, of: order.text, request).reply)
            }
            return try .body(clerk.refund(of: order, request).reply)
        }
    }

    /// Longer numbers are taken for ids, such as those of a Snowflake generator.
    private static func readsAsAmount(_ text: String) -> Bool {
        text.utf8.count <= 9 && text.utf8.allSatisfy { "0123456789.".utf8.contains($0) }
    }

    private static func terms(_ given: CommandArguments) throws(ArgumentError) -> (
        OrderAccount.Terms, goodsFen: Fen?
    ) {
        func amount(_ name: String, at place: Int, _ what: StaticString) throws(ArgumentError)
            -> Fen?
        {
            given[name] == nil ? nil : try given.fen(at: place, what, in: Self.amounts)
        }
        var terms = OrderAccount.Terms()
        terms.payee = try given.innerWallet(at: 1, "TO")
        let goodsFen = try amount("goods", at: 2, "GOODS")
        terms.shippingFen = try amount("shipping", at: 3, "SHIPPING") ?? 0
        terms.discountFen = try amount("discount", at: 4, "DISCOUNT") ?? 0
        guard (given["fee"] == nil) == (given["points"] == nil) else {
            throw ArgumentError("a fee needs its wallet and its basis points")
        }
        if given["fee"] != nil { terms.feeWallet = try given.innerWallet(at: 5, "FEE") }
        terms.feeBasisPoints = Int64(given.number("points") ?? 0)
        terms.reference = given.text("reference") ?? ""

        return (terms, goodsFen)
    }

    // MARK: Commands of pools that pass the cashier by

    /// `ORDER.REFUND`. It replies with null if the order's shard is to make the refund by itself.
    ///
    /// - Parameter long: the request id as the caller gave it, if `name` may be its shortened form.
    public func refund(_ given: Request, id name: Text64, long: String? = nil, payment: Text64?)
        -> CashierProcedure
    {
        let request = RefundRequest(
            id: id(.repayment, of: given.order.text, name.description), fen: given.amountFen,
            restock: given.quantity, payer: "", actor: "", name: name.description)
        return CashierProcedure(self) { clerk in
            var request = request
            if !given.order.hasOwnBooks, let long, long != request.name,
                let earlier = try clerk.load(id(.repayment, of: given.order.text, long))
            {
                request.id = earlier.id
            }
            let outcome = try clerk.refund(plain: given.order, request, payment: payment)
            return outcome.map { .outcome($0) } ?? .body(.null)
        }
    }

    /// Replies with an error if `ORDER.PAY … WALLET` would ignore the order's price.
    public func problem(withPaying order: OrderID, payment: Text64) -> CashierProcedure {
        CashierProcedure(self) { clerk in
            let priced = try clerk.reading {
                try order.hasOwnBooks || clerk.account(of: order.text) != nil
                    ? clerk.quote([order.text]).first : nil
            }
            // The retry of a payment that was accepted must not be told that it has failed.
            guard let priced, priced.account != nil, priced.order.payment != payment.description
            else { return .body(.null) }
            throw Rejection(
                .mismatch,
                "ORDER.PAY ignores the price, escrow and fee of order \(order.text); use ORDER.CHARGE"
            )
        }
    }
}
