import DownpourClient

/// Carries out on the edge what an order's row says, and records the result.
///
/// A decision is first written as a state, together with a job. The request that made it, the job
/// and the edge's events then all call `advance`, perhaps at once in several copies. That is safe
/// because each step on the edge can be repeated, and each change of state names the state before.
struct OrderFlow: Sendable {
    private static let maxSteps = 16
    private static let refreshBatch = 50

    let platform: Platform
    var deposits: Deposits { Deposits(platform: platform) }
    var clocks: OrderClocks { OrderClocks(platform: platform) }
    private var escrow: Escrow { Escrow(platform: platform) }
    var nowMs: Int64 { platform.clock.nowMs }

    func register(in registry: inout Registry) {
        onJobs("order", in: &registry) { order in
            guard order.state == .completing else { return }
            throw Unavailable(
                "order \(order.id)", "a case holds its money; close it in the console")
        }
        registry.onJob("order-discount") { try await deposits.payDiscount(load(Int64($0) ?? 0)) }
        clocks.register(in: &registry)
        registry.onJob("close-sku") { try await Stock.close($0, platform) }
    }

    /// Runs jobs whose keys are orders' ids. Each order is advanced, and then given to the handler.
    func onJobs(
        _ kind: String, in registry: inout Registry,
        _ handler: @escaping @Sendable (Order) async throws -> Void
    ) {
        registry.onJobs(kind) { keys in
            let orders = try await platform.database.readLatest {
                try Order.all(where: "id IN (\(list: keys.map { Int64($0) ?? 0 }))", in: $0)
            }
            return await Jobs.each(Set(keys)) { key in
                guard let order = orders.first(where: { $0.id == Int64(key) }) else {
                    throw Problem.notFound("order \(key)")
                }
                try await handler(advance(order))
            }
        }
    }

    /// Records a decision, with the job that carries it out if the caller does not live to do so.
    func begin(
        _ state: Order.State, _ order: Order, setting others: [SQL] = [], in db: any Connection
    ) throws {
        guard try order.move(to: state, setting: others, nowMs: nowMs, in: db) else { return }
        try Jobs.add("order", key: String(order.id), dueMs: nowMs + platform.leaseMs, in: db)
    }

    /// - Parameter keptFen: by default, the shipping fee that the rest of the parcel needs.
    func beginCancelling(_ order: Order, keeping keptFen: Int64? = nil, in db: any Connection)
        throws
    {
        let keptFen =
            try keptFen ?? (order.state == .paid ? SharedShipping.neededFen(of: order, in: db) : 0)
        precondition(keptFen <= order.shipping)
        if keptFen > 0 { try order.set("kept_shipping = \(keptFen)", in: db) }
        try begin(.cancelling, order, in: db)
    }

    /// Follows the refunds and cases of those of these orders that are about to be shipped.
    func refresh(where condition: SQL) async throws {
        let orders = try await platform.database.readLatest {
            try Order.all(where: condition, in: $0)
        }
        .filter { $0.phase == .toShip }
        for start in stride(from: 0, to: orders.count, by: Self.refreshBatch) {
            let part = orders[start...].prefix(Self.refreshBatch)
            let commands: [Command<OrderDetails>] = part.map { .orderDetails($0.edgeOrder) }
            for (order, reply) in zip(part, await platform.edge.batch(commands)) {
                if case .success(let details) = reply, details.state == .paid,
                    !Escrow.differs(details, from: order), Escrow.hasCase(details) == order.hasCase
                {
                    continue
                }
                try await advance(order.id)
            }
        }
    }

    /// Takes steps until the order waits for a person or has ended, and returns it.
    @discardableResult
    func advance(_ id: Int64) async throws -> Order { try await advance(load(id)) }

    /// - Parameter order: as it has just been read. The edge is asked what has happened since.
    @discardableResult
    func advance(_ order: Order) async throws -> Order {
        do { return try await takeSteps(order) } catch let error as DownpourError
            where error.code == .noOrder
        {
            try await recordLoss(of: load(order.id))
            return try await takeSteps(load(order.id))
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
            case .paid, .completing: try recordUnconfirmed(order, in: db)
            case .reserved, .paying, .cancelling: try end(order, as: .cancelled, in: db)
            case .reserving, .completed, .cancelled, .expired, .unconfirmed: break
            }
        }
    }

    private func takeSteps(_ first: Order) async throws -> Order {
        let id = first.id
        // Nil after a step that has not read the order again.
        var latest: Order? = first
        for step in 0..<Self.maxSteps {
            let order = if let known = latest.take() { known } else { try await load(id) }
            switch order.state {
            case .reserved:
                latest = try await followReservation(order)
                if latest == nil { return order }
            case .paying:
                if let hold = order.hold {
                    try await pay(order, hold)
                } else if order.mayHaveHold {
                    try await holdDeposit(order)
                } else {
                    latest = try await charge(order)
                }
            case .completing:
                do { latest = try await complete(order) } catch let error as DownpourError
                    where error.code == Deposits.frozen
                {
                    guard try await Escrow.hasCase(escrow.details(order)) else { throw error }
                    return try await load(id)
                }
            case .cancelling: try await cancel(order)
            case .cancelled, .expired:
                try await voidStrayHold(of: order)
                return order
            case .paid: guard try await followPaid(order) else { return order }
            case .completed: return step == 0 ? try await followCompleted(order) : order
            case .reserving, .unconfirmed: return order
            }
        }
        throw Unavailable("order \(id)", "other requests keep changing it")
    }

    func load(_ id: Int64) async throws -> Order {
        try await platform.database.readLatest { try Order.find(id, in: $0) }
    }

    // MARK: Steps on the edge

    /// Gives a reserved order its price on the edge, and follows what has become of it there.
    ///
    /// - Returns: the changed order, or nil if it still waits for its buyer.
    private func followReservation(_ order: Order) async throws -> Order? {
        var details = try await escrow.price(order)
        if details.state == .expired, order.mayBePaid {
            // The buyer may have paid just in time.
            try await escrow.closePayments(of: order)
            details = try await escrow.details(order)
        }
        if details.state == .reserved || details.state == .paying { return nil }
        guard order.mayBePaid, let payer = Escrow.payer(in: details) else {
            // This includes an order that was paid on the edge directly, without the market's checks.
            try await endReservation(order, hasExpired: details.state == .expired)
            return try await load(order.id)
        }
        return try await platform.database.write { try recordPaid(order, by: payer, in: $0) }
    }

    /// Records in one transaction which of these orders' goods were paid at a provider.
    ///
    /// - Returns: the orders that it has changed. `advance` follows all others, one by one.
    func recordPayments(of orders: [Order]) async throws -> [Order] {
        let waiting = orders.filter { $0.state == .reserved && $0.mayBePaid && $0.product != nil }
        guard !waiting.isEmpty else { return [] }
        let commands: [Command<OrderDetails>] = waiting.map { .orderDetails($0.edgeOrder) }
        var payers: [Int64: String] = [:]
        for (order, reply) in zip(waiting, await platform.edge.batch(commands)) {
            guard case .success(let details) = reply, details.state == .paid else { continue }
            payers[order.id] = Escrow.payer(in: details)
        }
        guard !payers.isEmpty else { return [] }
        return try await platform.database.write { [payers] db in
            let rows = try db.rows(
                "SELECT id, state FROM market_orders WHERE id IN (\(list: payers.keys)) ORDER BY id \(db.forUpdate)"
            )
            let unpaid = Set(
                rows.filter { $0.text("state") == "reserved" }.map { $0.integer("id") })
            return try Dictionary(grouping: waiting.filter { unpaid.contains($0.id) }) {
                payers[$0.id]
            }
            .flatMap { try recordPaid(all: $0.value, by: $0.key, in: db) }
        }
    }

    func endReservation(_ order: Order, hasExpired: Bool) async throws {
        try await platform.database.write { db in
            guard hasExpired else { return try begin(.cancelling, order, in: db) }
            try end(order, as: .expired, in: db)
        }
    }

    /// An order that this has not paid is `reserved` again, and its next step asks the edge why.
    private func charge(_ order: Order) async throws -> Order {
        let isPaid = try await escrow.charge(order)
        return try await platform.database.write { db in
            if isPaid { return try recordPaid(order, by: Escrow.wallet, in: db) }
            try order.move(to: .reserved, nowMs: nowMs, in: db)
            return try Order.find(order.id, in: db)
        }
    }

    /// Follows a refund that staff or the provider have made, and a case that holds the money.
    ///
    /// - Returns: true if that has changed the order.
    private func followPaid(_ order: Order) async throws -> Bool {
        let details = try await escrow.details(order)
        guard !order.isInEscrow || Escrow.payer(in: details) != nil else {
            // The edge was restored from a backup that has the order, but not its payment.
            try await recordLoss(of: order)
            return true
        }
        let isOver =
            order.isInEscrow
            ? details.refundableFen == 0
                || (details.restocked > 0 && details.refundableFen == details.fen)
            : details.restocked > 0 || details.state == .refunded
        let isCompleted = order.isInEscrow && details.completedMs != nil
        let hasCase = Escrow.hasCase(details)
        guard
            isOver || isCompleted || hasCase != order.hasCase
                || Escrow.differs(details, from: order)
        else { return false }
        try await platform.database.write { db in
            try escrow.record(details, of: order, in: db)
            if isCompleted { return _ = try recordCompleted(order, in: db) }
            if isOver { return try begin(.cancelling, order, in: db) }
            try clocks.setCase(hasCase, of: order.id, in: db)
        }
        return true
    }

    /// Follows the refunds and cases of a completed order, so that no step returns its money twice.
    private func followCompleted(_ order: Order) async throws -> Order {
        guard order.isInEscrow else { return order }
        let details: OrderDetails?
        do { details = try await escrow.details(order) } catch let error as DownpourError
            where error.code == .noOrder
        {
            details = nil
        }
        let hasCase = try details.map(Escrow.hasDoubt) ?? false
        guard hasCase != order.hasCase || details.map({ Escrow.differs($0, from: order) }) == true
        else { return order }
        return try await platform.database.write { db in
            if let details { try escrow.record(details, of: order, in: db) }
            try clocks.setCase(hasCase, of: order.id, in: db)
            return try Order.find(order.id, in: db)
        }
    }

    /// Makes the refund that a dispute has granted. Staff may have refunded the buyer at the provider
    /// since, so if a case holds the order, the operators decide again once that has closed.
    ///
    /// - Returns: nil if no refund was made.
    func refundDispute(_ order: Order) async throws -> Refund? {
        do { return try await escrow.refundDispute(order) } catch let error as DownpourError
            where error.code == Deposits.frozen
        {
            guard try await Escrow.hasDoubt(escrow.details(order)) else { throw error }
        }
        try await platform.database.write { db in
            let latest = try Order.find(order.id, locking: true, in: db)
            guard latest.dispute?.state == .refunding, latest.dispute?.round == order.dispute?.round
            else { return }
            try Dispute.update(
                """
                dispute_state = 'open', dispute_kind = 'dispute', asked_fen = \(latest.dispute?.refund),
                  refund = NULL, verdict = NULL, closed_by = NULL, due_stage = NULL
                """, of: order.id, in: db)
            if latest.state == .completing { try latest.move(to: .paid, nowMs: nowMs, in: db) }
            try clocks.setCase(true, of: order.id, in: db)
            try notify(.disputeEscalated, of: order.id, in: db)
        }
        return nil
    }

    /// - Returns: the changed order, if the step has read it.
    private func complete(_ order: Order) async throws -> Order? {
        if let hold = order.hold {
            try await capture(order, hold)
            return nil
        }
        guard try await Escrow.payer(in: escrow.details(order)) != nil else {
            try await recordLoss(of: order)
            return nil
        }
        // A refund that comes first is paid from escrow, and needs nothing of the seller.
        if order.dispute?.state == .refunding {
            let state = try await refundDispute(order)?.state
            guard try await load(order.id).state == .completing else { return nil }
            let owedFen = state == .pending ? try await Escrow.owedFen(escrow.details(order)) : 0
            try await platform.database.write { db in
                let latest = try Order.find(order.id, locking: true, in: db)
                guard latest.state == .completing else { return }
                try recordRejection(
                    state == .failed ? latest.dispute?.refund ?? 0 : owedFen, of: latest, in: db)
            }
        }
        let details = try await platform.edge.call(.orderComplete(order.edgeOrder))
        return try await platform.database.write { db -> Order? in
            try escrow.record(details, of: order, in: db)
            if details.completedMs != nil { return try recordCompleted(order, in: db) }
            // An operator has refunded all of it first.
            try begin(.cancelling, order, in: db)
            return nil
        }
    }

    private func cancel(_ order: Order) async throws {
        if let hold = order.hold, try await !deposits.void(hold) {
            return try await platform.database.write { _ = try recordCompleted(order, in: $0) }
        }
        guard try await platform.edge.call(.orderCancel(order.edgeOrder)) != .cancelled else {
            return try await platform.database.write { try end(order, as: .cancelled, in: $0) }
        }
        let found = try await escrow.details(order)
        if order.isInEscrow, found.completedMs != nil, found.refundableFen > 0 {
            return try await platform.database.write { _ = try recordCompleted(order, in: $0) }
        }
        let details = try await giveBack(order, found)
        try await platform.database.write { db in
            try escrow.record(details, of: order, in: db)
            try end(order, as: .cancelled, in: db)
            if !order.mayBePaid, details.way == .cashier || details.isPriced {
                try OrderMoney.follow(order.id, in: db)
            }
        }
    }

    /// Returns the money and the units of an order that was paid, and is not going to be delivered.
    func giveBack(_ order: Order, _ details: OrderDetails) async throws -> OrderDetails {
        guard details.state != .paying else {
            throw Unavailable("order \(order.id)", "the edge is still booking its payment")
        }
        let units = try await needsRestock(order) ? Int(order.quantity) - details.restocked : 0
        if details.way == .cashier || Escrow.payer(in: details) != nil {
            return try await escrow.refundRest(of: order, details, restock: units)
        }
        if units > 0 {
            try await platform.edge.call(
                .orderRefund(
                    order.edgeOrder, fen: 0, restock: units, request: order.request("restock")))
        }
        return details
    }

    /// Shipped goods have left the seller. The units of an ended sale go back to their item, and
    /// its closed SKU cannot sell them.
    private func needsRestock(_ order: Order) async throws -> Bool {
        guard let sale = order.sale else { return true }
        if order.product != nil, order.shipment?.carrier != nil { return false }
        return try await platform.database.readLatest {
            try Sale.find(sale, in: $0).state != .ended
        }
    }

    // MARK: Results in the database

    /// - Parameter payer: nil for a hold.
    @discardableResult
    func recordPaid(_ order: Order, by payer: String?, in db: any Connection) throws -> Order {
        try recordPaid(all: [order], by: payer, in: db).first ?? Order.find(order.id, in: db)
    }

    /// - Parameter orders: a single one, or several of goods that are locked in one state.
    /// - Returns: the paid orders; none if another transaction has changed the single one first.
    private func recordPaid(all orders: [Order], by payer: String?, in db: any Connection) throws
        -> [Order]
    {
        let (first, ids, nowMs) = (orders[0], orders.map(\.id), nowMs)
        let shipByMs = first.product == nil ? nil : platform.periods.shipByMs(fromMs: nowMs)
        let moved = try db.execute(
            """
            UPDATE market_orders SET state = 'paid', changed_ms = \(nowMs), paid_by = \(payer),
              ship_by_ms = \(shipByMs), wake_ms = \(shipByMs), \(RefundTally.outdated)
            WHERE id IN (\(list: ids)) AND state = \(first.state)
            """)
        guard moved > 0 else { return [] }
        precondition(moved == orders.count)
        try Shipment.create(for: ids, nowMs: nowMs, in: db)
        if let shipByMs {
            try OrderClocks.review(ids, dueMs: shipByMs, in: db)
        } else {
            // A coupon is only for cars.
            try Coupons.markUsed(by: first.id, in: db)
        }
        return try notify(.paid, of: orders, in: db).map { try clocks.update($0, in: db) }
    }

    /// - Parameter fen: what the buyer is still owed of a rejected refund; 0 once they have it.
    func recordRejection(_ fen: Int64, of order: Order, in db: any Connection) throws {
        guard fen != order.refundRejected else { return }
        try order.set("rejected_fen = \(fen), rejected_ms = \(fen > 0 ? nowMs : nil)", in: db)
        guard fen > 0 else { return }
        try notify(.refundRejected, of: order.id, fen: fen, in: db)
        try OrderQueue.refund.announce(order, nowMs: nowMs, in: db)
    }

    /// Shows staff that no wallet can pay the order's granted refund. Its job keeps trying.
    func recordUnfunded(_ order: Order) async throws {
        guard order.refundUnfunded == 0 else { return }
        try await platform.database.write { db in
            let latest = try Order.find(order.id, locking: true, in: db)
            guard latest.dispute?.state == .refunding, latest.refundUnfunded == 0,
                latest.dispute?.round == order.dispute?.round
            else { return }
            try Dispute.update("unfunded_ms = \(nowMs)", of: order.id, in: db)
            try OrderQueue.refund.announce(order, nowMs: nowMs, in: db)
        }
    }

    func recordUnconfirmed(_ order: Order, in db: any Connection) throws {
        guard try order.move(to: .unconfirmed, nowMs: nowMs, in: db) else { return }
        try OrderQueue.unconfirmed.announce(order, nowMs: nowMs, in: db)
    }

    /// Records that the deposit was captured, and takes the listing off sale after its last unit.
    @discardableResult
    func recordCompleted(_ order: Order, in db: any Connection) throws -> Order {
        guard try order.move(to: .completed, nowMs: nowMs, in: db) else {
            return try Order.find(order.id, in: db)
        }
        try Shipment.set(.delivered, for: order.id, nowMs: nowMs, in: db)
        if order.discount > 0 { try Jobs.add("order-discount", key: String(order.id), in: db) }
        let completed = try notify(.completed, of: [order], in: db)[0]
        try Refunds.start(for: completed, in: db)
        try SharedShipping.review(after: order, in: db)
        if let listing = order.listing { try closeIfSold(listing, in: db) }
        return completed
    }

    private func closeIfSold(_ id: Int64, in db: any Connection) throws {
        // The lock makes the later of two completions count the earlier one.
        guard let listing = try Listing.find(id, locking: true, in: db) else { return }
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
        // The buyer could not have paid for an item that is off sale.
        if order.shipment == nil, try !Item.find(order.itemID, in: db).isPublished {
            try order.set("is_excused = 1", in: db)
        }
        let latest = try Order.find(order.id, in: db)
        let owedFen = latest.deposit - latest.shippingKept
        try SharedShipping.review(after: order, in: db)
        if order.hold != nil || order.paidBy == Escrow.wallet {
            try ProviderRefunds.start(owedFen, of: order, nowMs: nowMs, in: db)
        }
        let isBack = !latest.isInEscrow || latest.refunded >= owedFen
        if isBack { try Returns.refunded(latest, in: db) }
        let outcome: Dispute.State = isBack ? .refunded : .refunding
        try Dispute.update(
            "dispute_state = \(outcome), refund = \(owedFen)", of: order.id, in: db)
        if latest.dispute?.isRefundAgreed != true {
            try notify(state == .expired ? .expired : .cancelled, of: order.id, in: db)
        } else if isBack {
            try notify(.refunded, of: order.id, in: db)
        }
        if latest.mayBePaid { try OrderMoney.follow(order.id, in: db) }
        try followStrayHold(of: latest, in: db)
    }
}
