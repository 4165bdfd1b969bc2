/// Starts an order's clocks, and carries out what `OrderRules` says when one has run out.
///
/// The row has the end of each wait, and in `wake_ms` the time of the order's next job.
struct OrderClocks: Sendable {
    private static let job = "order-clock"
    private static let sellerJob = "seller-standing"
    private static let batch = 100
    /// How often a held order is compared with the edge, in case its event was missed.
    private static let casePollMs: Int64 = 600_000

    let platform: Platform
    private var flow: OrderFlow { OrderFlow(platform: platform) }
    private var nowMs: Int64 { platform.clock.nowMs }

    func register(in registry: inout Registry) {
        registry.onJob(Self.job) { try await wake(Int64($0) ?? 0) }
        for change in [AccountHooks.Change.banned, .unbanned] {
            registry.onAccount(change) { try Jobs.add(Self.sellerJob, key: "\($0) 0", in: $1) }
        }
        registry.onJob(Self.sellerJob) { key in
            let numbers = key.split(separator: " ").compactMap { Int64($0) }
            try await update(ordersOf: numbers[0], after: numbers[1])
        }
    }

    /// Call it after each change of a paid or disputed order. The caller has locked the order.
    @discardableResult
    func update(_ id: Int64, in db: any Connection) throws -> Order {
        try update(Order.find(id, in: db), in: db)
    }

    /// - Parameter order: as this transaction has left it.
    func update(_ order: Order, in db: any Connection) throws -> Order {
        let started = try start(order, announcing: false, in: db)
        if let wakeMs = started.wakeMs, wakeMs <= dueMs(of: started) ?? .max { return started }
        try schedule(started, in: db)
        return started
    }

    /// Locks an order and brings it up to date, for example with a ban whose job has not reached it.
    func lock(_ id: Int64, in db: any Connection) throws -> Order {
        try start(Order.find(id, locking: true, in: db), announcing: true, in: db)
    }

    /// Stops the clocks of an order for a case, or gives each wait its whole period again.
    func setCase(_ hasCase: Bool, of id: Int64, in db: any Connection) throws {
        let order = try Order.find(id, locking: true, in: db)
        guard order.state == .paid || order.state == .completed, order.hasCase != hasCase else {
            return
        }
        try order.set("has_case = \(hasCase)", in: db)
        try Tally.revise(id, in: db)
        if !hasCase {
            if order.state == .paid { try order.set("ship_by_ms = NULL", in: db) }
            try Dispute.update("due_stage = NULL", of: id, in: db)
        }
        try schedule(lock(id, in: db), in: db)
    }

    /// Has a job update the clocks of orders, which the caller need not have locked.
    static func review(_ ids: [Int64], dueMs: Int64 = 0, in db: any Connection) throws {
        try Jobs.add(job, keys: ids.map { String($0) }, dueMs: dueMs, in: db)
    }

    /// Gives each wait that has no end yet its whole period from now.
    ///
    /// - Parameter announcing: tells the party, because no notice of a change names the period.
    private func start(_ order: Order, announcing: Bool, in db: any Connection) throws -> Order {
        let id = order.id
        var hasStarted = false
        if order.isWaitingForShipment, order.shipByMs == nil {
            try order.set("ship_by_ms = \(platform.periods.shipByMs(fromMs: nowMs))", in: db)
            if announcing { try flow.notify(.shipmentDue, of: id, in: db) }
            hasStarted = true
        }
        if let stage = order.dispute?.waitingFor, order.dispute?.dueMs == nil {
            let dueMs = platform.periods.endMs(of: stage, nowMs: nowMs, changedMs: order.changedMs)
            try Dispute.update("due_stage = \(stage), stage_due_ms = \(dueMs)", of: id, in: db)
            if stage == .operator {
                try Dispute.update("escalated_ms = \(nowMs)", of: id, in: db)
                try OrderQueue.dispute.announce(order, nowMs: nowMs, in: db)
            }
            if announcing, stage == .seller { try flow.notify(.replyDue, of: id, in: db) }
            hasStarted = true
        }
        let hasChanged = try updateSuspension(of: order, in: db)
        return hasStarted || hasChanged ? try Order.find(id, in: db) : order
    }

    private func updateSuspension(of order: Order, in db: any Connection) throws -> Bool {
        guard order.state == .paid else { return false }
        let held = OrderRules.suspension(
            of: order, isSellerBanned: order.isSellerBanned,
            isTrackingShared: try Shipping.isShared(order.shipment?.tracking, order, in: db),
            nowMs: nowMs)
        guard held != order.held else { return false }
        try order.set("held_for = \(held), held_ms = \(nowMs)", in: db)
        try flow.notify(held == nil ? .resumed : .held, of: order.id, key: String(nowMs), in: db)
        if held != nil { try OrderQueue.held.announce(order, nowMs: nowMs, in: db) }
        return true
    }

    private func dueMs(of order: Order) -> Int64? {
        order.hasCase ? nowMs + Self.casePollMs : order.deadline?.at
    }

    func schedule(_ order: Order, in db: any Connection) throws {
        guard let dueMs = dueMs(of: order) else { return }
        let isEarlier = try db.execute(
            """
            UPDATE market_orders SET wake_ms = \(dueMs)
            WHERE id = \(order.id) AND (wake_ms IS NULL OR wake_ms > \(dueMs))
            """)
        if isEarlier == 1 { try Jobs.add(Self.job, key: String(order.id), dueMs: dueMs, in: db) }
    }

    func wake(_ id: Int64) async throws {
        let requests = RefundRequests(platform: platform)
        var seen = try await flow.load(id)
        if seen.state == .paid || seen.state == .completed { seen = try await flow.advance(seen) }
        let sellerFen = try await requests.sellerBalance(for: seen)
        let wasDue = try await platform.database.write { db in
            let order = try lock(id, in: db)
            let nowMs = nowMs
            try db.execute(
                "UPDATE market_orders SET wake_ms = NULL WHERE id = \(id) AND wake_ms <= \(nowMs)")
            guard let deadline = order.deadline, deadline.at <= nowMs else {
                try schedule(order, in: db)
                return false
            }
            try OrderActor.clock.admit(deadline.outcome.step, of: order)
            switch deadline.outcome {
            case .complete: try flow.begin(.completing, order, in: db)
            case .cancel: try flow.beginCancelling(order, in: db)
            case .unshipped:
                try flow.notify(.unshipped, of: id, in: db)
                try flow.beginCancelling(order, in: db)
            case .refund: try requests.grant(order, by: .clock, sellerFen: sellerFen, in: db)
            case .acceptReturn: try requests.acceptUnanswered(order, sellerFen: sellerFen, in: db)
            case .closeRequest: try requests.lapse(order, in: db)
            }
            try update(id, in: db)
            return true
        }
        if wasDue { try await flow.advance(id) }
    }

    /// Follows a ban or its end in some of a seller's orders, and adds a job for the rest.
    private func update(ordersOf seller: Int64, after cursor: Int64) async throws {
        try await platform.database.write { db in
            let ids = try db.rows(
                """
                SELECT id FROM market_orders WHERE seller_id = \(seller) AND id > \(cursor)
                  AND state = 'paid' ORDER BY id LIMIT \(Self.batch) \(db.forUpdate)
                """
            ).map { $0.integer("id") }
            for id in ids { try schedule(lock(id, in: db), in: db) }
            guard let last = ids.last else { return }
            try Jobs.add(Self.sellerJob, key: "\(seller) \(last)", in: db)
        }
    }
}
