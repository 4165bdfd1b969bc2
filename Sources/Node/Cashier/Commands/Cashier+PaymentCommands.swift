import EdgeMachine
import EdgeMemory
import EdgeTypes
import Procedures
import Wallets

/// From the arguments of a `TradeCommand` to its procedure.
extension Cashier {
    /// - Parameter user: the signed-in user, if a phone asks. It sees only its own payments.
    public func run(_ command: TradeCommand, _ given: CommandArguments, user: UserName? = nil)
        throws(ArgumentError) -> CashierProcedure
    {
        let (id, actor) = (given.text("id") ?? "", given.actor.description)
        switch command {
        case .create:
            let payment = try payment(given, user)
            return showing { try $0.create(payment, for: user).trade }
        case .info:
            return CashierProcedure(self) { clerk in
                try clerk.reading { try clerk.show(clerk.find(id, for: user)) }
            }
        case .check: return check(id)
        case .close where Trade.kind(ofID: id) == .payout:
            return showing { try $0.cancel($0.find(Outgoing.self, id)).trade }
        case .close: return showing { try $0.close(payment: id).trade }
        case .refund:
            let (request, fen) = (try given.requestID(), try given.fen(at: 2, "fen"))
            return showing {
                try $0.refund($0.findReceipt(id), request: request, fen: fen, actor: actor).trade
            }
        case .settle:
            let wallet = try given.wallet(at: 1, "wallet").description
            guard wallet != Trade.suspenseWallet else {
                throw ArgumentError("the money is in \(wallet) already")
            }

            return showing { try $0.settle($0.findReceipt(id), into: wallet, actor: actor).trade }
        case .payout:
            let payout = try payout(given)
            return showing { try $0.payOut(payout).trade }
        case .resolve:
            let outcome: Trade.State = given.text("outcome") == "succeeded" ? .succeeded : .failed
            let transaction = given.text("transaction") ?? id
            return showing {
                try $0.resolve(id, as: outcome, transaction: transaction, actor: actor)
            }
        case .list: return page(Self.listing(given)) { $0.reply }
        case .cases:
            let query = TradeCase.query(
                from: given.text("cursor") ?? "", count: Int(given.number("count") ?? 100))
            return page(query) { CashierCase($0)?.reply(nowMs: nowMs) }
        case .decide:
            let decision = try CaseDecision(given)
            return CashierProcedure(self) { try .body($0.decide(id, decision).reply(nowMs: nowMs)) }
        case .book: return book(try fact(given))
        }
    }

    func showing(_ body: @escaping @Sendable (Clerk) throws -> Trade) -> CashierProcedure {
        CashierProcedure(self) { clerk in try clerk.show(clerk.once { try body(clerk) }) }
    }

    /// The query asks for one row more than the page has.
    private func page(_ query: RowQuery, _ item: @escaping @Sendable (Trade) -> Value?)
        -> CashierProcedure
    {
        CashierProcedure(self) {
            let (rows, count) = (try $0.rows(query), query.limit - 1)
            let items = rows.prefix(count).compactMap { Trade(row: $0).flatMap(item) }
            return .body(
                .array([.text(rows.dropFirst(count).first?[0].text ?? "0"), .array(items)]))
        }
    }

    private static func listing(_ given: CommandArguments) -> RowQuery {
        // The ids of the kinds that are not listed sort before all others.
        let first = max(given.text("cursor") ?? "", "d")
        return RowQuery(
            Trade.table,
            where: [
                ("state", .equal, .text(given.text("state") ?? "suspense")),
                ("id", .atLeast, .text(first)),
            ],
            order: "id", isDescending: false, limit: Int(given.number("count") ?? 100) + 1)
    }

    private func payment(_ given: CommandArguments, _ user: UserName?) throws(ArgumentError)
        -> Payment
    {
        let provider = try provider(given)
        let parts = [provider, user?.description ?? "", try given.requestID()]
        let (fen, orders) = (try given.fen(at: 2, "fen"), try Self.orders(given))
        let own = Self.ownOrder(among: orders).map { [$0] } ?? []
        let id = id(.payment, parts + own, payer: own.first.map(OrderAccount.escrow) ?? "")
        var new = Payment(id: id, provider: provider, fen: fen)
        new.orders = orders
        switch (given["wallet"], new.orders.isEmpty, given["to"]) {
        case (_?, true, nil): new.wallet = try given.innerWallet(at: 3, "WALLET")
        case (nil, false, nil): new.wallet = Trade.ordersWallet
        case (nil, false, _?): new.wallet = try given.innerWallet(at: 5, "TO")
        default: throw ArgumentError("give either WALLET or ORDER; TO goes with ORDER")
        }
        (new.method, new.payer) = (given.text("method") ?? "qr", given.text("payer") ?? "")
        guard new.method != "mini" || !new.payer.isEmpty else {
            throw ArgumentError("the method mini needs PAYER")
        }
        new.subject =
            try given.line("subject", mostBytes: 120)
            ?? (new.orders.isEmpty ? "账户充值" : "订单 \(new.orders.prefix(3).joined(separator: " "))")
        new.returnURL = try given.line("return", mostBytes: 256) ?? ""
        guard
            new.returnURL.isEmpty
                || ["https://", "http://"].contains(where: new.returnURL.hasPrefix)
        else { throw ArgumentError("RETURN must begin with https:// or http://") }
        new.payerIP = given.text("ip") ?? ""
        new.expiresMs = nowMs + 1_000 * Int64(given.number("ttl") ?? 900)
        new.actor = given.actor.description
        return new
    }

    private static func orders(_ given: CommandArguments) throws(ArgumentError) -> [String] {
        if let text = given.text("order") {
            guard given["orders"] == nil else { throw ArgumentError("give either ORDER or ORDERS") }
            return [order(text)?.text ?? text]
        }
        guard let texts = given.text("orders")?.split(separator: ",") else { return [] }
        let orders = texts.compactMap { order(String($0))?.text }
        guard orders.count == texts.count, (1...Trade.orderLimit).contains(orders.count) else {
            throw ArgumentError("ORDERS must be 1 to \(Trade.orderLimit) order ids, with commas")
        }

        return orders
    }

    private func payout(_ given: CommandArguments) throws(ArgumentError) -> Outgoing {
        let (provider, wallet) = (try provider(given), try given.innerWallet(at: 3, "WALLET"))
        let id = id(.payout, [wallet, try given.requestID()], payer: wallet)
        var new = Outgoing(id: id, provider: provider, fen: try given.fen(at: 2, "fen"))
        (new.wallet, new.account) = (wallet, given.text("account") ?? "")
        new.holder = try given.line("name", mostBytes: 120) ?? ""
        new.subject = try given.line("subject", mostBytes: 120) ?? "提现"
        new.actor = given.actor.description
        return new
    }

    private func provider(_ given: CommandArguments) throws(ArgumentError) -> String {
        let name = given.text("provider") ?? ""
        guard providers.contains(name) else {
            throw ArgumentError("provider '\(name)' is not in DOWNPOUR_PAYMENT_PROVIDERS")
        }
        return name
    }

    /// The fact of `PAYMENT.BOOK`.
    private func fact(_ given: CommandArguments) throws(ArgumentError) -> ProviderFact {
        let (provider, id) = (given.text("provider") ?? "", given.text("number") ?? "")
        guard provider.utf8.count <= 32, !provider.contains(":"),
            !["suspense", "loss"].contains(provider)
        else { throw ArgumentError("'\(provider)' is not the name of a provider") }
        var fact = ProviderFact(
            ProviderFact.Kind(rawValue: given.text("kind") ?? "") ?? .payment, provider: provider,
            id: id, fen: try given.fen(at: 3, "fen"), trust: .unknown)
        fact.payment = given.text("payment") ?? ""
        fact.line = ProviderFact.Line(rawValue: given.text("line") ?? "") ?? .listed
        guard PaymentReport.isID(id), fact.payment.isEmpty || PaymentReport.isID(fact.payment)
        else {
            throw ArgumentError("number and PAYMENT have 1 to 255 printable ASCII characters")
        }
        guard fact.line != .returned || [.payout, .fee, .coupon].contains(fact.kind) else {
            throw ArgumentError("only the money of a payout, fees or a coupon can be returned")
        }
        guard fact.kind != .refund || fact.line == .missing || !fact.payment.isEmpty else {
            throw ArgumentError("a refund needs PAYMENT, the provider's id of its payment")
        }
        if let text = given.text("day") {
            guard let day = BillDay(text) else {
                throw ArgumentError("DAY must be a day such as 2026-12-31")
            }
            fact.timeMs = day.startMs
        }
        return fact
    }
}

extension Clerk {
    fileprivate func find(_ id: String, for user: UserName?) throws -> Trade {
        let trade = try find(id)
        guard let user else { return trade }
        guard !trade.kind.isOfOrder, trade.kind != .case,
            try WalletName(trade.wallet)?.at(nil) == WalletName(user: user)
                || order(trade.orders.first ?? "")?.order.user.utf8.elementsEqual(
                    user.description.utf8) == true
        else { throw Rejection.missing(id) }
        return trade
    }

    /// Takes the id of a receipt or of its payment.
    fileprivate func findReceipt(_ id: String) throws -> PaymentReceipt {
        let trade = try find(id)
        if let receipt = PaymentReceipt(trade) { return receipt }
        guard let payment = Payment(trade), !payment.receipt.isEmpty else {
            throw Rejection(
                .badArgument, "\(trade.kind) \(id) is \(trade.state), and has brought no money")
        }
        return try find(PaymentReceipt.self, payment.receipt)
    }
}
