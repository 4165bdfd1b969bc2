import DownpourClient
import Hummingbird

/// Buyers pay orders, top up and take unspent money back; sellers and hosts withdraw their earnings.
///
/// Inside WeChat, the WeChat account that shows the page pays, whether or not it is the linked one.
/// A withdrawal goes to the linked account, and returns to the earnings unless the user accepts it
/// within 24 hours. A payment for several orders ends when the first of them does.
struct Payments: Sendable {
    private enum Method: String, CaseIterable { case qr, h5, mini, app, jsapi }

    /// How the person at the provider's page or code is going to pay.
    private struct Payer {
        let method: Method
        let id: String?
        let returnURL: String?
        let address: String?

        /// - Parameter linked: gives the account's own id at the provider.
        init(_ body: Field, _ call: Call, linked: () throws -> String?) throws {
            let chosen = try body["method"].optional?.choice(Method.self) ?? .qr
            // At WeChat Pay, a page and a mini program start the same kind of payment.
            method = chosen == .jsapi ? .mini : chosen
            let given = try body["payer"].optional?.text(1...64)
            id = chosen == .jsapi ? try given ?? linked() : given
            guard chosen != .jsapi || id != nil else {
                throw Problem.invalid("method", "can be jsapi only at the shop's WeChat Pay")
            }
            returnURL = try body["return"].optional?.text(1...255)
            address = method == .h5 ? call.clientAddress : nil
        }

        func start(_ payment: Payment, for purpose: Trade.Purpose, subject: String) -> Command<
            Trade
        > {
            .paymentCreate(
                provider: payment.provider, fen: payment.amount, for: purpose,
                method: Trade.Method(rawValue: method.rawValue), payer: id, subject: subject,
                returnURL: returnURL, payerIP: address, request: payment.request)
        }
    }

    private typealias Draft = Payment.Draft

    private static let amounts: ClosedRange<Int64> = 1...Submission.maxPrice

    private let platform: Platform
    private let providers: [String]
    private let accounts: Accounts
    private var gifts: GiftLedger { GiftLedger(platform: platform) }
    private var flow: PaymentFlow { PaymentFlow(platform: platform) }

    init(_ platform: Platform, accounts: Accounts) throws {
        self.platform = platform
        providers = try Self.providers(in: platform.settings)
        self.accounts = accounts
        if !providers.isEmpty, !QRCode.isAvailable {
            platform.log.warning(
                "the storefront cannot show QR codes to pay with; install libqrencode4")
        }
    }

    static func providers(in settings: Settings) throws -> [String] {
        let names = try settings.text("PAYMENT_PROVIDERS") ?? ""
        return names.split { $0 == "," || $0.isWhitespace }.map(String.init)
    }

    func register(in registry: inout Registry) {
        flow.register(in: &registry)
        gifts.register(in: &registry)
        Statements(platform: platform).register(in: &registry)
        ProviderRefunds(platform: platform).register(in: &registry)
        ReturnedPayments(platform: platform).register(in: &registry)
        registry.onAccount(.deleted) { id, db in
            if let open = try Payment.find(
                where: "account_id = \(id) AND state = 'pending'", in: db)
            {
                throw Problem.conflict(
                    "open-orders", "payment \(open.id) is pending; wait for its end")
            }
            try db.execute("DELETE FROM market_payments WHERE account_id = \(id)")
        }
        registry.routes.get("/v1/payment-providers") { _ in try .json(["items": providers]) }
        registry.routes.get("/v1/me/earnings", earnings)
        registry.routes.get("/v1/me/payments", list)
        registry.routes.post("/v1/me/payments", topUp)
        registry.routes.get("/v1/me/payments/{id}") {
            try .json(await flow.advance(ownPayment($0)))
        }
        registry.routes.post("/v1/me/payments/{id}/refunds", refund)
        registry.routes.post("/v1/me/order-payments", payOrders)
        registry.routes.post("/v1/me/withdrawals", withdraw)
    }

    private func topUp(_ call: Call) async throws -> Response {
        let account = try await call.verifiedUser()
        let user = account.id
        let body = try await call.body("provider", "amount", "method", "payer", "return", "order")
        let draft = try Draft(
            kind: .topUp, provider: provider(body["provider"]),
            wallet: account.wallet,
            fen: body["amount"].integer(Self.amounts), order: body["order"].optional?.id())
        let payer = try Payer(body, call) { try openID(of: account, at: draft.provider) }
        let payment = try await add(draft, of: user, call) { db in
            guard let order = draft.order else { return }
            guard try Order.find(order, in: db).buyer == user else {
                throw Problem.notFound("order \(order)")
            }
        }
        let subject = account.language.choose(zh: "钱包充值", en: "Wallet top-up")
        let command = payer.start(payment, for: .wallet(draft.wallet), subject: subject)
        return try .json(await flow.advance(payment, start: command), status: .created)
    }

    /// The provider's report pays the orders, whether or not the buyer comes back.
    private func payOrders(_ call: Call) async throws -> Response {
        let account = try await call.userEvenIfBanned()
        let body = try await call.body("orders", "provider", "address", "method", "payer", "return")
        let ids = try Set(body["orders"].list(1...Int(OrderRules.maxUnpaid)).map { try $0.id() })
            .sorted()
        let provider = try provider(body["provider"])
        let payer = try Payer(body, call) { try openID(of: account, at: provider) }
        let orders = try await ownOrders(ids, of: account.id)
        let address = orders.contains { $0.product != nil } ? try body["address"].id() : nil
        let draft = Draft(
            kind: .order, provider: provider, wallet: account.wallet,
            fen: orders.reduce(0) { $0 + $1.deposit }, target: Crypto.digest("\(ids)"))
        let payment = try await add(draft, of: account.id, call, orders: ids) { db in
            for id in ids {
                let order = try Order.find(id, locking: true, in: db)
                guard order.state == .reserved else { throw Orders.conflict(order, "paid") }
                try CheckoutPayments.checkTogether(order, paying: ids, in: db)
                try Orders(platform: platform).admitPayment(
                    of: order, by: account, address: order.product == nil ? nil : address,
                    fromWallet: false, in: db)
            }
        }
        let numbers = ids.prefix(3).map { String($0) }.joined(separator: ", ")
        let subject = account.language.choose(zh: "订单 ", en: "Order ") + numbers
        let command = payer.start(payment, for: .orders(orders.map(\.edgeOrder)), subject: subject)
        return try .json(await flow.advance(payment, start: command), status: .created)
    }

    /// Brings the orders up to date, which gives those that are reserved their price on the edge.
    private func ownOrders(_ ids: [Int64], of buyer: Int64) async throws -> [Order] {
        let flow = OrderFlow(platform: platform)
        var orders: [Order] = []
        for id in ids {
            let order = try await flow.load(id)
            guard order.buyer == buyer else { throw Problem.notFound("order \(id)") }
            orders.append(try await flow.advance(order))
        }
        return orders
    }

    private func refund(_ call: Call) async throws -> Response {
        let topUp = try await ownPayment(call)
        let fen = try await call.body("amount")["amount"].integer(1...topUp.amount)
        guard topUp.kind == .topUp, topUp.state == .succeeded, let id = topUp.edgeID else {
            throw Problem.conflict("state", "payment \(topUp.id) is not a top-up that was paid")
        }
        let draft = Draft(
            kind: .refund, provider: topUp.provider, wallet: topUp.wallet, fen: fen, target: id)
        return try .json(await flow.advance(add(draft, of: topUp.account, call)), status: .created)
    }

    private func withdraw(_ call: Call) async throws -> Response {
        let account = try await call.verifiedUser()
        let user = account.id
        let body = try await call.body(
            "provider", "amount", "source", "account", "name", "password", "confirmation")
        let source = try body["source"].optional?.choice(Earnings.Source.self) ?? .sales
        let provider = try provider(body["provider"])
        let linked = body["account"].optional == nil ? try openID(of: account, at: provider) : nil
        let draft = try Draft(
            kind: .withdrawal, provider: provider,
            wallet: source.wallet(of: account),
            fen: body["amount"].integer(Self.amounts),
            target: linked ?? body["account"].text(1...64).withoutInvisibleMarks,
            holder: body["name"].optional?.text(1...40))
        // A stolen token alone must not send earnings to another person's account.
        try await Confirmations(accounts: accounts).check(body, of: account, call)
        if source == .gifts { try await gifts.count(for: account) }
        try await Debts(platform: platform).repay(from: draft.wallet, of: user)
        let earnings = try await earningsReader(for: account)
        let payment = try await add(draft, of: user, call) { db in
            _ = try Account.locked(user, atVersion: account.tokenVersion, in: db)
            try earnings(db).expectWithdrawable(draft.fen, from: source)
        }
        return try .json(await flow.advance(payment), status: .created)
    }

    /// Nil unless the provider is the shop's WeChat Pay, where it throws if WeChat is not linked.
    private func openID(of account: Account, at provider: String) throws -> String? {
        provider == accounts.weChat?.page.provider ? try account.identity(.wechat) : nil
    }

    /// Writes the payment, or finds the one that has the call's Idempotency-Key.
    private func add(
        _ draft: Draft, of user: Int64, _ call: Call, orders: [Int64] = [],
        check: @escaping @Sendable (any Connection) throws -> Void = { _ in }
    ) async throws -> Payment {
        let key = Crypto.digest(try call.header("Idempotency-Key").text(1...255))
        try await call.limit("payment", by: String(user), to: 20, per: .seconds(60))
        return try await platform.database.write { db in
            try Account.lock(user, in: db)
            if let known = try Payment.find(
                where: "account_id = \(user) AND key_digest = \(key)", in: db)
            {
                guard
                    (known.provider, known.wallet, known.amount, known.target)
                        == (draft.provider, draft.wallet, draft.fen, draft.target)
                else {
                    let detail = "Idempotency-Key was used for another payment; send a new key"
                    throw Problem(
                        .unprocessableContent, "mismatch", detail, field: "Idempotency-Key")
                }
                return known
            }
            try check(db)
            let nowMs = platform.clock.nowMs
            let payment = try Payment.add(
                draft, of: user, keyDigest: key, nowMs: nowMs, dueMs: nowMs + platform.leaseMs,
                in: db)
            for order in orders {
                try db.execute(
                    "INSERT INTO market_order_payments (paid_order, payment_id) VALUES (\(order), \(payment.id))"
                )
            }
            return payment
        }
    }

    private func earnings(_ call: Call) async throws -> Response {
        let user = try await call.userEvenIfBanned()
        try await call.limit("earnings", by: String(user.id), to: 600, per: .seconds(600))
        // While the edge's store is down, the gifts are shown as they were last counted.
        do { try await gifts.count(for: user) } catch is DownpourError {}
        return try .json(await platform.database.readLatest(earningsReader(for: user)))
    }

    /// Reads the user's wallets, and returns what works out the earnings in a transaction.
    private func earningsReader(for user: Account) async throws
        -> @Sendable (any Connection) throws -> Earnings
    {
        let shop = try await Earnings.Balance(.sales, of: user, platform)
        let own = try await Earnings.Balance(.gifts, of: user, platform)
        return { db in
            try Earnings(
                of: user.id, shop: shop, own: own, settlementDays: platform.settlementDays,
                nowMs: platform.clock.nowMs, in: db)
        }
    }

    private func list(_ call: Call) async throws -> Response {
        let user = try await call.userEvenIfBanned().id
        let paging = try Paging(call)
        let state = try call.query("state").optional?.choice(Payment.State.self)
        let filter: SQL = state.map { "AND state = \($0)" } ?? ""
        let page = try await platform.database.readLatest { db in
            let rows = try db.rows(
                "SELECT * FROM market_payments WHERE account_id = \(user) \(filter) AND \(paging.newestFirst)"
            )
            let page = paging.page(of: rows, Payment.init)
            return Paging.Page(
                items: try ReturnedPayments.marking(page.items, in: db), next: page.next)
        }
        return try .json(page)
    }

    private func ownPayment(_ call: Call) async throws -> Payment {
        let user = try await call.userEvenIfBanned().id
        let id = try call.path("id").id()
        let payment = try await platform.database.readLatest { try Payment.find(id, in: $0) }
        guard payment.account == user else { throw Problem.notFound("payment \(id)") }
        return payment
    }

    private func provider(_ field: Field) throws -> String {
        let name = try field.text(1...64)
        guard providers.contains(name) else {
            throw Problem.invalid(field.name, "must be one of those in GET /v1/payment-providers")
        }
        return name
    }
}
