/// Continues the jobs and the orders that earlier releases have left in the database.
struct StoredOrders: Sendable {
    private static let batch = 100

    let platform: Platform
    let checkouts: Checkouts
    private var flow: OrderFlow { OrderFlow(platform: platform) }

    func register(in registry: inout Registry) {
        registry.onJob("order-notice") { key in
            try await platform.database.write {
                try flow.notify(.paid, of: Int64(key) ?? 0, in: $0)
            }
        }
        registry.onJob("order-deadline") { try await flow.clocks.wake(Int64($0) ?? 0) }
        registry.onJob("goods-checkout") { try await checkouts.finish(Int64($0) ?? 0) }
        registry.loop("starting the clocks of earlier orders", every: .seconds(300)) {
            try await adopt() >= Self.batch
        }
    }

    /// Starts the clocks of the orders and disputes that have none. Returns how many it has found.
    func adopt() async throws -> Int {
        let ids = try await platform.database.readLatest { db in
            try db.rows(
                "SELECT id FROM market_orders WHERE state = 'paid' AND wake_ms IS NULL LIMIT \(Self.batch)"
            )
                + db.rows(
                    """
                    SELECT id FROM market_disputes JOIN market_orders ON id = dispute_order
                    WHERE dispute_state = 'open' AND state IN ('paid', 'completed')
                      AND (wake_ms IS NULL OR due_stage IS NULL
                        OR (dispute_kind = 'dispute' AND due_stage <> 'operator'))
                    LIMIT \(Self.batch)
                    """)
        }.map { $0.integer("id") }
        for id in ids {
            try await platform.database.write {
                try flow.clocks.schedule(flow.clocks.lock(id, in: $0), in: $0)
            }
        }
        return ids.count
    }
}
