import DownpourClient

/// Carries out on the edge what an order's row says, and records the result.
///
/// A decision is first written as a state, together with a job. The request that made it, the job
/// and the edge's events then all call `advance`, perhaps at once in several copies. That is safe
/// because each step on the edge can be repeated, and each change of state names the state before.
struct OrderFlow: Sendable {
    /// The edge remembers an ended hold for at least this long; its default is 24 hours.
    private static let edgeMemoryMs: Int64 = 600_000
    /// By then, a request for a hold that was under way when its order ended has been served.
    private static let strayHoldMs: Int64 = 60_000
    private static let maxSteps = 16

    let platform: Platform
    private var deposits: Deposits { Deposits(platform: platform) }
    private var nowMs: Int64 { platform.clock.nowMs }

    func register(in registry: inout Registry) {
        registry.onJob("order") { try await advance(Int64($0) ?? 0) }
        // Only copies of earlier releases add this job.
        registry.onJob("order-notice") { key in
            try await platform.database.write { try notify(.paid, of: Int64(key) ?? 0, in: $0) }
        }
        registry.onJob("order-discount") { try await deposits.payDiscount(load(Int64($0) ?? 0)) }
        registry.onJob("order-deadline") { try await applyDeadline(of: Int64($0) ?? 0) }
        registry.onJob("close-sku") { try await Stock.close($0, platform) }
    }

    /// Call it after each change that may bring a paid order's deadline forward.
    func scheduleDeadline(of id: Int64, in db: any Connection) throws {
        guard let deadline = try Order.find(id, in: db).deadline else { return }
        try Jobs.add("order-deadline", key: String(id), dueMs: deadline.atMs, in: db)
    }

    private func applyDeadline(of id: Int64) async throws {
        let isDue = try await platform.database.write { db in
            let order = try Order.find(id, locking: true, in: db)
            guard let deadline = order.deadline, deadline.atMs <= nowMs else {
                try scheduleDeadline(of: id, in: db)
                return false
            }
            try begin(deadline.decision, order, in: db)
            return true
        }
        if isDue { try await advance(id) }
    }

    /// Records a decision, with the job that carries it out if the caller does not live to do so.
    func begin(_ state: Order.State, _ order: Order, in db: any Connection) throws {
        guard try order.move(to: state, nowMs: nowMs, in: db) else { return }
        if state == .paying {
            try db.execute("UPDATE market_orders SET may_have_hold = 1 WHERE id = \(order.id)")
        }
        try Jobs.add("order", key: String(order.id), dueMs: nowMs + platform.leaseMs, in: db)
    }

    /// Takes steps until the order waits for a person or has ended, and returns it.
    @discardableResult
    func advance(_ id: Int64) async throws -> Order {
        do { return try await takeSteps(id) } catch let error as DownpourError
            where error.code == .noOrder
        {
            try await recordLoss(of: load(id))
            return try await takeSteps(id)
        }
    }

    /// The edge was restored from a backup that lacks the order, and so its payment too.
    private func recordLoss(of order: Order) async throws {
        if [.paying, .cancelling].contains(order.state), let hold = order.hold {
            try await deposits.void(hold)
        }
        try await platform.database.write { db in
            switch order.state {
            // The car may have been handed over, so an operator decides.
            case .paid: try order.move(to: .unconfirmed, nowMs: nowMs, in: db)
            case .reserved, .paying, .cancelling: try end(order, as: .cancelled, in: db)
            case .reserving, .completing, .completed, .cancelled, .expired, .unconfirmed: break
            }
        }
    }

    private func takeSteps(_ id: Int64) async throws -> Order {
        for _ in 0..<Self.maxSteps {
            let order = try await load(id)
            switch order.state {
            case .reserved:
                let state = try await platform.edge.call(.orderInfo(order.edgeOrder)).state
                if state == .reserved { return order }
                try await endReservation(order, onEdge: state)
            case .paying:
                if let hold = order.hold {
                    try await pay(order, hold)
                } else {
                    try await holdDeposit(order)
                }
            case .completing: try await complete(order)
            case .cancelling: try await cancel(order)
            case .cancelled, .expired:
                if order.mayHaveHold, order.hold == nil,
                    let hold = try await deposits.findHold(order)
                {
                    try await deposits.void(hold)
                }
                return order
            case .paid:
                // An operator may refund the order on the edge, which puts its units on sale.
                let info = try await platform.edge.call(.orderInfo(order.edgeOrder))
                if info.restocked == 0 { return order }
                try await platform.database.write { try begin(.cancelling, order, in: $0) }
            case .reserving, .completed, .unconfirmed: return order
            }
        }
        throw Unavailable("order \(id)", "other requests keep changing it")
    }

    private func load(_ id: Int64) async throws -> Order {
        try await platform.database.readLatest { try Order.find(id, in: $0) }
    }

    // MARK: Steps on the edge

    private func endReservation(_ order: Order, onEdge state: OrderInfo.State) async throws {
        try await platform.database.write { db in
            switch state {
            case .expired: try end(order, as: .expired, in: db)
            // This includes an order that was paid on the edge directly, and so has no deposit.
            default: try begin(.cancelling, order, in: db)
            }
        }
    }

    private func holdDeposit(_ order: Order) async throws {
        let hold = try await deposits.hold(order)
        let isStray = try await platform.database.write { db in
            let latest = try Order.find(order.id, locking: true, in: db)
            guard latest.hold == nil else { return false }
            guard latest.state == .paying || latest.state == .reserved else { return true }
            if hold == nil {
                try latest.move(to: .reserved, nowMs: nowMs, in: db)
            } else {
                // Another copy was told `insufficient` just before the buyer's money arrived.
                if latest.state == .reserved { try begin(.paying, latest, in: db) }
                try db.execute("UPDATE market_orders SET hold_id = \(hold) WHERE id = \(order.id)")
            }
            return false
        }
        if isStray, let hold { try await deposits.void(hold) }
    }

    /// The edge gives the same verdict on a payment each time, so all copies take the same branch.
    private func pay(_ order: Order, _ hold: String) async throws {
        let payment = order.request("payment")
        switch try await platform.edge.call(.orderPay(order.edgeOrder, payment: payment)) {
        case .paid, .late, .repeated:
            try await platform.database.write { try recordPaid(order, in: $0) }
        case .refund:
            try await deposits.void(hold)
            try await platform.edge.call(
                .orderRefund(
                    order.edgeOrder, fen: 0, payment: payment, request: order.request("settle")))
            let state = try await platform.edge.call(.orderInfo(order.edgeOrder)).state
            try await endReservation(order, onEdge: state)
        case let outcome: throw DownpourError(.unexpectedReply, "ORDER.PAY replied \(outcome)")
        }
    }

    private func complete(_ order: Order) async throws {
        guard let hold = order.hold else { preconditionFailure("a paid order has a hold") }
        let capture = try await deposits.capture(hold, commission: order.commission)
        try await platform.database.write { db in
            switch capture {
            case .captured: try recordCompleted(order, in: db)
            case .forgotten where nowMs - order.changedMs > Self.edgeMemoryMs:
                try order.move(to: .unconfirmed, nowMs: nowMs, in: db)
            // A capture of ours would be too recent to be forgotten, so the hold ended before it.
            case .forgotten, .returned: try begin(.cancelling, order, in: db)
            }
        }
    }

    private func cancel(_ order: Order) async throws {
        if let hold = order.hold, try await !deposits.void(hold) {
            return try await platform.database.write { try recordCompleted(order, in: $0) }
        }
        if try await platform.edge.call(.orderCancel(order.edgeOrder)) != .cancelled {
            let restocked = try await platform.edge.call(.orderInfo(order.edgeOrder)).restocked
            if restocked < order.quantity, try await needsRestock(order) {
                try await platform.edge.call(
                    .orderRefund(
                        order.edgeOrder, fen: 0, restock: Int(order.quantity) - restocked,
                        request: order.request("restock")))
            }
        }
        try await platform.database.write { try end(order, as: .cancelled, in: $0) }
    }

    /// Shipped goods have left the seller. The units of an ended sale go back to their item, and
    /// its closed SKU would quarantine them.
    private func needsRestock(_ order: Order) async throws -> Bool {
        guard let sale = order.sale else { return true }
        if order.product != nil, order.shipment?.carrier != nil { return false }
        return try await platform.database.readLatest {
            try Sale.find(sale, in: $0).state != .ended
        }
    }

    // MARK: Results in the database

    private func recordPaid(_ order: Order, in db: any Connection) throws {
        guard try order.move(to: .paid, nowMs: nowMs, in: db) else { return }
        try Shipment.create(for: order.id, nowMs: nowMs, in: db)
        try Coupons.markUsed(by: order.id, in: db)
        try notify(.paid, of: order.id, in: db)
        try scheduleDeadline(of: order.id, in: db)
    }

    /// Records that the deposit was captured, and takes the listing off sale after its last unit.
    func recordCompleted(_ order: Order, in db: any Connection) throws {
        guard try order.move(to: .completed, nowMs: nowMs, in: db) else { return }
        try Shipment.set(.delivered, for: order.id, nowMs: nowMs, in: db)
        if order.discount > 0 { try Jobs.add("order-discount", key: String(order.id), in: db) }
        try Refunds.start(for: order.id, in: db)
        try notify(.completed, of: order.id, in: db)
        // The lock makes the later of two completions count the earlier one.
        guard let id = order.listing, let listing = try Listing.find(id, locking: true, in: db)
        else { return }
        let sold = try db.integer(
            """
            SELECT SUM(quantity) FROM market_orders
            WHERE listing_id = \(listing.id) AND state = 'completed'
            """)
        guard sold >= listing.units else { return }
        // Sold listings are public, which a text that is not approved must not become.
        let state: Listing.State = listing.isPublic ? .sold : .withdrawn
        try db.execute("UPDATE market_listings SET state = \(state) WHERE id = \(listing.id)")
        try Listing.changed(listing.id, in: db)
        try Jobs.add("close-sku", key: Stock.sku(listing), in: db)
    }

    private func end(_ order: Order, as state: Order.State, in db: any Connection) throws {
        guard try order.move(to: state, nowMs: nowMs, in: db) else { return }
        try Shipment.set(.cancelled, for: order.id, nowMs: nowMs, in: db)
        try Coupons.release(from: order.id, in: db)
        if order.hold != nil {
            try ProviderRefunds.start(order.deposit, of: order, nowMs: nowMs, in: db)
        }
        try Dispute.update(
            "dispute_state = 'refunded', refund = \(order.deposit)", of: order.id, in: db)
        try notify(state == .expired ? .expired : .cancelled, of: order.id, in: db)
        let latest = try Order.find(order.id, in: db)
        if latest.mayHaveHold, latest.hold == nil {
            try Jobs.add("order", key: String(order.id), dueMs: nowMs + Self.strayHoldMs, in: db)
        }
    }
}
