import DownpourClient
import Hummingbird

/// Refunds that a seller makes unasked, before or after completion.
///
/// They are not disputes, so the buyer can still ask for the rest, and the reserve never pays them.
///
/// A seller cannot use money that open disputes may need.
struct SellerRefunds: Sendable {
    private enum State: String, SQLValueConvertible { case pending, done, failed }

    private static let job = "seller-refund"
    /// The edge allows 50 for an order, and the buyer's own request must still find room.
    private static let maxPerOrder: Int64 = 10
    private static let pollMs: ClosedRange<Int64> = 2_000...600_000

    let platform: Platform
    private var orders: Orders { Orders(platform: platform) }
    private var flow: OrderFlow { OrderFlow(platform: platform) }
    private var requests: RefundRequests { RefundRequests(platform: platform) }

    func register(in registry: inout Registry) {
        registry.routes.post("/v1/orders/{id}/refunds", create)
        registry.onJob(Self.job) { key in
            guard let waitMs = try await send("id = \(Int64(key) ?? 0)") else { return }
            let dueMs = platform.clock.nowMs + waitMs
            try await platform.database.write {
                try Jobs.add(Self.job, key: key, dueMs: dueMs, in: $0)
            }
        }
    }

    private func create(_ call: Call) async throws -> Response {
        let seen = try await orders.visibleOrder(call).order
        let key = Crypto.digest(try call.header("Idempotency-Key").text(1...255))
        let fen = try await call.body("amount")["amount"].id()
        let sellerFen = try await requests.sellerBalance(for: seen)
        let own: SQL = "order_id = \(seen.id) AND key_digest = \(key)"
        let isRepeat: Orders.RepeatTest = { _, db in
            guard let known = try db.row("SELECT fen FROM market_seller_refunds WHERE \(own)")
            else { return false }
            guard known.integer("fen") == fen else {
                let detail = "Idempotency-Key was used with another amount; send a new key"
                throw Problem(.unprocessableContent, "mismatch", detail, field: "Idempotency-Key")
            }
            return true
        }
        _ = try await orders.take(.refund, call, unless: isRepeat) { order, _, db in
            try add(fen, to: order, key: key, sellerFen: sellerFen, in: db)
        }
        _ = try await send(own)
        let failed = try await platform.database.readLatest {
            try $0.row("SELECT id FROM market_seller_refunds WHERE \(own) AND state = 'failed'")
        }
        guard failed == nil else {
            let detail =
                "the refund has failed, and our staff may return it another way; check the order before you try a new key"
            throw Problem.conflict("refund-failed", detail)
        }
        return try .json(await flow.advance(seen.id))
    }

    private func add(
        _ fen: Int64, to order: Order, key: String, sellerFen: Int64, in db: any Connection
    ) throws {
        try check(fen, of: order, sellerFen: sellerFen, in: db)
        let nowMs = platform.clock.nowMs
        let isCancellation = order.state == .paid && fen == order.refundable
        let state: State = isCancellation || !order.isInEscrow ? .done : .pending
        let id = try db.insert(
            """
            INSERT INTO market_seller_refunds (order_id, key_digest, fen, state, created_ms)
            VALUES (\(order.id), \(key), \(fen), \(state), \(nowMs))
            """)
        if isCancellation { return try flow.begin(.cancelling, order, in: db) }
        guard !order.isInEscrow else {
            return try Jobs.add(
                Self.job, key: String(id), dueMs: nowMs + Self.pollMs.lowerBound, in: db)
        }
        // The edge cannot refund a captured hold, so it takes the transfers of a dispute.
        try Dispute.open(
            for: order, kind: .refund, reason: "", amount: fen, wantsReturn: false, nowMs: nowMs,
            in: db)
        try requests.refund(fen, of: order, by: .seller, in: db)
    }

    private func check(_ fen: Int64, of order: Order, sellerFen: Int64, in db: any Connection)
        throws
    {
        // By then the seller may have withdrawn this order's money. A refund to an accomplice would
        // pay out newer earnings, which must stay for their own buyers.
        guard Disputes.isInWindow(order, nowMs: platform.clock.nowMs) else {
            let detail =
                "a seller can refund until \(Disputes.windowDays) days after completion; ask customer service"
            throw Problem.conflict("too-late", detail)
        }
        try order.expectRefundable(fen, field: "amount")
        if !order.isInEscrow {
            guard fen == order.refundable else {
                throw Problem.invalid(
                    "amount",
                    "must be all \(order.refundable) fen for an order of an earlier release")
            }
        }
        let count = try db.integer(
            "SELECT COUNT(*) FROM market_seller_refunds WHERE order_id = \(order.id)")
        guard count < Self.maxPerOrder else {
            throw Problem.conflict(
                "limit", "a seller can refund an order \(Self.maxPerOrder) times")
        }
        guard order.state == .completed else { return }
        let freeFen = try sellerFen - Refunds.disputedShares(of: order.seller, in: db)
        if try requests.isCovered(fen, of: order, sellerFen: freeFen, in: db) { return }
        throw Problem.conflict(
            "balance", "amount is more than your earnings can pay", field: "amount")
    }

    /// Asks the edge for a pending refund, and records its result.
    ///
    /// - Returns: when to ask again, if the provider has not finished it.
    private func send(_ which: SQL) async throws -> Int64? {
        let found = try await platform.database.readLatest {
            try $0.row("SELECT * FROM market_seller_refunds WHERE \(which) AND state = 'pending'")
        }
        guard let row = found else { return nil }
        let (id, fen) = (row.integer("id"), row.integer("fen"))
        let order = try await flow.load(row.integer("order_id"))
        let state = try await request(fen, of: order, id: id)
        let escrow = Escrow(platform: platform)
        let details = state == .failed ? nil : try await escrow.details(order)
        let nowMs = platform.clock.nowMs
        try await platform.database.write { db in
            let latest = try Order.find(order.id, locking: true, in: db)
            if let details { try escrow.record(details, of: latest, in: db) }
            guard state != .pending,
                try db.execute(
                    "UPDATE market_seller_refunds SET state = \(state) WHERE id = \(id) AND state = 'pending'"
                ) == 1
            else { return }
            try flow.notify(
                state == .done ? .sellerRefunded : .sellerRefundFailed, of: order.id,
                key: String(id), fen: fen, in: db)
            if state == .done, let details, order.paidBy == Escrow.wallet {
                try ProviderRefunds.start(details.refundedFen, of: order, nowMs: nowMs, in: db)
            }
            try OrderMoney.follow(order.id, in: db)
        }
        guard state == .pending else { return nil }
        let waitMs = (nowMs - row.integer("created_ms")) / 4
        return min(max(waitMs, Self.pollMs.lowerBound), Self.pollMs.upperBound)
    }

    private func request(_ fen: Int64, of order: Order, id: Int64) async throws -> State {
        do {
            let refund = try await platform.edge.call(
                .refundCreate(order.edgeOrder, fen: fen, request: order.request("own-\(id)")))
            return refund.state == .pending
                ? .pending : [.failed, .waived].contains(refund.state) ? .failed : .done
        } catch {
            let final: [DownpourError.Code] = [
                .insufficient, .badArgument, .noOrder, Deposits.frozen,
            ]
            guard final.contains(error.code) else { throw error }
            return .failed
        }
    }
}
