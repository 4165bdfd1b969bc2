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
                let outcome = try $0.charge(id, request: request, region: region, actor: actor)
                return .body(.array([.text(outcome.rawValue)]))
            }
        case .complete: return CashierProcedure(self) { try $0.details($0.complete(id)) }
        case .details:
            return CashierProcedure(self) { clerk in
                try clerk.reading {
                    try clerk.details(clerk.view(of: id) ?? clerk.find(reference: id))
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
            let request = try clerk.request(request, as: long, of: order)
            let made = try payment.map { try clerk.refund(due: $0, of: order, request) }
            return try .body((made ?? clerk.refund(order, request)).reply)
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
        var wanted = RefundRequest(
            id: id(.repayment, of: given.order.text, name.description), fen: given.amountFen,
            restock: given.quantity, name: name.description)
        wanted.onlyRecords = true
        return CashierProcedure(self) { [wanted] clerk in
            let request = try clerk.request(wanted, as: long ?? wanted.name, of: given.order)
            if let payment, try clerk.isDue(payment.description, of: given.order, request) {
                return .body(.null)
            }
            return try clerk.record(given.order, request).map { .outcome($0) } ?? .body(.null)
        }
    }

    /// Replies with an error if `ORDER.PAY … WALLET` would ignore the order's price. Its shard checks
    /// that too, but only for an account that it has in memory.
    public func problem(withPaying order: OrderID, payment: Text64) -> CashierProcedure {
        CashierProcedure(self) { clerk in
            let view = try clerk.reading {
                try Self.takesSteps(order) || clerk.account(of: order.text) != nil
                    ? clerk.view(of: order.text) : nil
            }
            // The retry of a payment that was accepted must not be told that it has failed.
            if let view, view.order.payment != payment.description {
                _ = try clerk.decide {
                    try OrderRules.amount(of: .wallet, for: order, view.account)
                }
            }
            return .body(.null)
        }
    }
}
