/// Money that an account moves through the edge's cashier, from or to a payment provider.
struct Payment: Encodable, Sendable {
    enum Kind: String, Encodable, SQLValueConvertible {
        case topUp = "top-up"
        /// Unspent money of a top-up, or money that bought no order, goes back to where it came from.
        case refund
        case withdrawal
        /// It pays one or several orders directly.
        case order
    }

    enum State: String, CaseIterable, Encodable, SQLValueConvertible {
        case pending, succeeded, failed
    }

    struct Draft: Sendable {
        let kind: Kind
        let provider: String
        let wallet: String
        let fen: Int64
        var target = ""
        var holder: String?
        /// The order that a top-up is for, or whose refund this is.
        var order: Int64?
    }

    let id: Int64
    let kind: Kind
    let provider: String
    let amount: Int64
    var state: State
    let createdAt: Int64
    /// From the cashier, where one payment is shown: what the payer needs, and how it went.
    var qr: String?
    var qrRows: [String]?
    var url: String?
    var parameters: String?
    var reason: String?
    var refunded: Int64?
    /// True if it has failed although the payer has paid, because the money bought nothing.
    var unapplied: Bool?
    /// In a list: the part of an order's payment that bought nothing, and has gone back.
    var returned: Int64?

    let account: Int64
    let wallet: String
    /// A withdrawal's account at the provider, the cashier's id of a refund's payment, or a digest
    /// of the orders that it pays.
    let target: String
    let holder: String?
    let request: String
    /// The cashier's id, once it is known.
    var edgeID: String?

    private enum CodingKeys: CodingKey {
        case id, kind, provider, amount, state, createdAt, qr, qrRows, url, parameters, reason,
            refunded, unapplied, returned
    }

    init(_ row: Row) {
        id = row.integer("id")
        kind = Kind(rawValue: row.text("kind")) ?? .topUp
        provider = row.text("provider")
        amount = row.integer("fen")
        state = State(rawValue: row.text("state")) ?? .pending
        createdAt = row.integer("created_ms")
        account = row.integer("account_id")
        wallet = row.text("wallet")
        target = row.text("target")
        holder = row.optionalText("holder")
        request = row.text("request")
        edgeID = row.optionalText("edge_id")
    }

    private init(_ draft: Draft, id: Int64, user: Int64, request: String, nowMs: Int64) {
        (self.id, account, self.request, createdAt, state) = (id, user, request, nowMs, .pending)
        (kind, provider, amount) = (draft.kind, draft.provider, draft.fen)
        (wallet, target, holder) = (draft.wallet, draft.target, draft.holder)
    }

    /// Writes a pending payment, with the job that gives it to the cashier at `dueMs`.
    @discardableResult
    static func add(
        _ draft: Draft, of user: Int64, keyDigest: String, nowMs: Int64, dueMs: Int64,
        in db: any Connection
    ) throws -> Payment {
        let request = Crypto.base64URL(Crypto.randomBytes(15))
        let id = try db.insert(
            """
            INSERT INTO market_payments (account_id, key_digest, kind, provider, wallet, fen, target,
              holder, order_id, request, state, created_ms)
            VALUES (\(user), \(keyDigest), \(draft.kind), \(draft.provider), \(draft.wallet), \(draft.fen),
              \(draft.target), \(draft.holder), \(draft.order), \(request), 'pending', \(nowMs))
            """)
        try Jobs.add("payment", key: String(id), dueMs: dueMs, in: db)
        return Payment(draft, id: id, user: user, request: request, nowMs: nowMs)
    }

    /// Writes a refund of this payment that the cashier has made by itself, unless it is known.
    func addReturn(_ refund: String, fen: Int64, nowMs: Int64, in db: any Connection) throws {
        try db.insertIfNew(
            """
            INSERT INTO market_payments (account_id, key_digest, kind, provider, wallet, fen, target,
              request, edge_id, state, created_ms)
            VALUES (\(account), \(Crypto.digest(refund)), 'refund', \(provider), \(wallet), \(fen),
              \(edgeID), \(request), \(refund), 'succeeded', \(nowMs))
            """)
    }

    static func find(where condition: SQL, in db: any Connection) throws -> Payment? {
        try db.row("SELECT * FROM market_payments WHERE \(condition)").map(Payment.init)
    }

    static func find(_ id: Int64, in db: any Connection) throws -> Payment {
        guard let payment = try find(where: "id = \(id)", in: db) else {
            throw Problem.notFound("payment \(id)")
        }
        return payment
    }
}
