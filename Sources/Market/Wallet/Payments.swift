import DownpourClient
import Hummingbird

/// Buyers top up and take unspent money back; sellers and hosts withdraw their earnings.
struct Payments: Sendable {
    private enum Method: String, CaseIterable { case qr, h5, mini, app }

    private enum Source: String, CaseIterable {
        case sales
        /// The user's own wallet, which gets a host's share of gifts.
        case balance

        func wallet(of user: Account) -> String {
            self == .sales ? Deposits.wallet(ofSeller: user.id) : user.wallet
        }
    }

    private struct Draft: Sendable {
        let kind: Payment.Kind
        let provider: String
        let wallet: String
        let fen: Int64
        var target = ""
        var holder: String?
    }

    private static let amounts: ClosedRange<Int64> = 1...Submission.maxPrice
    /// An older top-up can be withdrawn, because its provider may no longer refund it.
    private static let topUpLockMs = 90 * MarketClock.dayMs

    private let platform: Platform
    private let providers: [String]
    private let accounts: Accounts
    private var flow: PaymentFlow { PaymentFlow(platform: platform) }

    init(_ platform: Platform, accounts: Accounts) throws {
        self.platform = platform
        let names = try platform.settings.text("PAYMENT_PROVIDERS") ?? ""
        providers = names.split { $0 == "," || $0.isWhitespace }.map(String.init)
        self.accounts = accounts
        if !providers.isEmpty, !QRCode.isAvailable {
            platform.log.warning(
                "the storefront cannot show QR codes to pay with; install libqrencode4")
        }
    }

    func register(in registry: inout Registry) {
        flow.register(in: &registry)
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
        registry.routes.post("/v1/me/withdrawals", withdraw)
    }

    private func topUp(_ call: Call) async throws -> Response {
        let account = try await call.verifiedUser()
        let user = account.id
        let body = try await call.body("provider", "amount", "method", "payer", "return")
        let draft = try Draft(
            kind: .topUp, provider: provider(body["provider"]),
            wallet: account.wallet,
            fen: body["amount"].integer(Self.amounts))
        let method = try body["method"].optional?.choice(Method.self) ?? .qr
        let payer = try body["payer"].optional?.text(1...64)
        let returnURL = try body["return"].optional?.text(1...255)
        let payment = try await add(draft, of: user, call)
        let command = Command<Trade>.paymentCreate(
            provider: draft.provider, fen: draft.fen, for: .wallet(draft.wallet),
            method: Trade.Method(rawValue: method.rawValue), payer: payer,
            subject: account.language.choose(zh: "钱包充值", en: "Wallet top-up"), returnURL: returnURL,
            payerIP: method == .h5 ? call.clientAddress : nil, request: payment.request)
        return try .json(await flow.advance(payment, topUp: command), status: .created)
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
            "provider", "amount", "source", "account", "name", "password")
        let source = try body["source"].optional?.choice(Source.self) ?? .sales
        let draft = try Draft(
            kind: .withdrawal, provider: provider(body["provider"]),
            wallet: source.wallet(of: account),
            fen: body["amount"].integer(Self.amounts), target: body["account"].text(1...64),
            holder: body["name"].optional?.text(1...40))
        // A stolen token alone must not send earnings to another person's account.
        _ = try await accounts.confirm(body["password"], of: user, call)
        let (sales, own) = try await (
            amount(in: .sales, of: account), amount(in: .balance, of: account)
        )
        // Refunds are taken from the sales. Other money stays as far as those do not cover them.
        let balance = source == .sales ? sales : sales + own
        let payment = try await add(draft, of: user, call) { db in
            guard try source == .sales || Hosts.isOrWasHost(user, in: db) else {
                throw Problem.forbidden(
                    "only hosts withdraw their balance; send a top-up back instead")
            }
            let withheld = try Refunds.withheld(from: user, in: db)
            let toppedUp = try source == .balance ? recentTopUps(of: user, in: db) : 0
            guard withheld > 0 || toppedUp > 0 else { return }
            // The balance may have been read before these left it.
            let recent: SQL = """
                SELECT SUM(fen) FROM market_payments
                WHERE account_id = \(user) AND kind = 'withdrawal' AND state <> 'failed'
                  AND (edge_id IS NULL OR created_ms > \(platform.clock.nowMs - 60_000))
                """
            let leavingWallet = try db.integer("\(recent) AND wallet = \(draft.wallet)")
            guard toppedUp == 0 || draft.fen <= own - leavingWallet - toppedUp else {
                let detail = "amount must leave \(toppedUp) fen of top-ups; send those back instead"
                throw Problem.conflict("topped-up", detail, field: "amount")
            }
            let leaving = try db.integer(recent)
            guard withheld == 0 || draft.fen <= balance - leaving - withheld else {
                let detail = "amount must leave \(withheld) fen for disputes and refunds"
                throw Problem.conflict("withheld", detail, field: "amount")
            }
        }
        return try .json(await flow.advance(payment), status: .created)
    }

    /// The money that can leave only the way it came, so that a card cannot be turned into cash.
    ///
    /// A pending top-up counts, because its wallet is credited before the market is notified.
    private func recentTopUps(of user: Int64, in db: any Connection) throws -> Int64 {
        let topUps: SQL = """
            FROM market_payments WHERE account_id = \(user) AND kind = 'top-up' AND state <> 'failed'
              AND created_ms > \(platform.clock.nowMs - Self.topUpLockMs)
            """
        let sentBack = try db.integer(
            """
            SELECT SUM(fen) FROM market_payments
            WHERE account_id = \(user) AND kind = 'refund' AND state = 'succeeded'
              AND target IN (SELECT edge_id \(topUps))
            """)
        return try db.integer("SELECT SUM(fen) \(topUps)") - sentBack
    }

    /// Writes the payment, or finds the one that has the call's Idempotency-Key.
    private func add(
        _ draft: Draft, of user: Int64, _ call: Call,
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
            let id = try db.insert(
                """
                INSERT INTO market_payments (account_id, key_digest, kind, provider, wallet, fen, target,
                  holder, request, state, created_ms)
                VALUES (\(user), \(key), \(draft.kind), \(draft.provider), \(draft.wallet), \(draft.fen),
                  \(draft.target), \(draft.holder), \(Crypto.base64URL(Crypto.randomBytes(15))),
                  'pending', \(nowMs))
                """)
            try Jobs.add("payment", key: String(id), dueMs: nowMs + platform.leaseMs, in: db)
            return try Payment.find(id, in: db)
        }
    }

    private func earnings(_ call: Call) async throws -> Response {
        let account = try await call.userEvenIfBanned()
        let user = account.id
        let (withheld, isHost) = try await platform.database.readLatest {
            try (Refunds.withheld(from: user, in: $0), Hosts.isOrWasHost(user, in: $0))
        }
        var amounts = ["withheld": withheld, "sales": try await amount(in: .sales, of: account)]
        if isHost { amounts["balance"] = try await amount(in: .balance, of: account) }
        return try .json(amounts)
    }

    private func amount(in source: Source, of user: Account) async throws -> Int64 {
        try await platform.edge.call(.walletInfo(source.wallet(of: user))).balanceFen
    }

    private func list(_ call: Call) async throws -> Response {
        let user = try await call.userEvenIfBanned().id
        let paging = try Paging(call)
        let rows = try await platform.database.readLatest {
            try $0.rows(
                "SELECT * FROM market_payments WHERE account_id = \(user) AND \(paging.newestFirst)"
            )
        }
        return try .json(paging.page(of: rows, Payment.init))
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
