import DownpourClient

/// Carries out on the edge what a sale's row says. Any number of copies may repeat each step.
struct SaleFlow: Sendable {
    let platform: Platform

    func register(in registry: inout Registry) {
        registry.onJob("sale") { try await advance(Int64($0) ?? 0) }
        registry.onJob("variant-sale") { key in
            let sale = try await advance(Int64(key) ?? 0)
            if sale.state == .ended { try await platform.edge.call(.groupDrop(sale.sku)) }
        }
        registry.loop("ending sales", every: .seconds(1), endOutdated)
    }

    /// Returns the sale in the form that the API shows.
    @discardableResult
    func advance(_ id: Int64) async throws -> Sale {
        let rows = try await platform.database.readLatest { try Sale.rows(of: id, in: $0) }
        let lead = rows[0]
        // An ended sale is created too, so that a slower copy cannot create it after the close.
        let unannounced = rows.filter { !$0.isAnnounced }
        let group = rows.count > 1 ? lead.sku : nil
        if let group, !unannounced.isEmpty {
            try await SaleGroup.create(group, for: rows, platform)
        }
        for row in unannounced { try await create(row, in: group) }
        for row in rows {
            switch row.state {
            case .ready: break
            case .started: if !row.isAnnounced { try await announce(row) }
            case .ended: try await Stock.close(row.sku, platform)
            }
        }
        return lead.showing(rows)
    }

    private func create(_ sale: Sale, in group: String?) async throws {
        let hold = Duration.seconds(try OrderRules(platform).holdSeconds)
        var options = PoolOptions(
            opensMs: ShowPools.neverMs, limit: Int(sale.limit), room: sale.room)
        (options.group, options.maker) = (group, .shop)
        if sale.room != nil { options.requiredTag = platform.showTag }
        if let seconds = sale.draw { options.draw = Draw(round: .seconds(seconds)) }
        do {
            try await platform.edge.call(
                .stockCreate(
                    sale.sku, units: Int(sale.units), priceFen: sale.deposit, hold: hold,
                    options: options))
        } catch {
            // A copy with another time to pay may have created it first.
            guard error.code == .exists else { throw error }
        }
        platform.consoleNames.add(sale.title, detail: sale.variantName, for: .sku(sale.sku))
    }

    private func announce(_ sale: Sale) async throws {
        try await platform.edge.call(.warm(.stock(sale.sku)))
        try await ShowPools.open(.stock(sale.sku), in: sale.room, platform) {
            try await platform.edge.call(
                .stockAlter(sale.sku, opensMs: sale.opensAt, request: "start"))
        }
        try await platform.database.write {
            try $0.execute("UPDATE market_sales SET is_announced = 1 WHERE id = \(sale.id)")
        }
    }

    /// Ends the sales whose time is over, or whose listing was edited, withdrawn or sold.
    private func endOutdated() async throws -> Bool {
        let ids = try await platform.database.readLatest { db in
            try db.rows(
                """
                SELECT s.id AS id FROM market_sales s LEFT JOIN market_listings l ON l.id = s.listing_id
                WHERE s.state IN ('ready', 'started') AND (s.closes_ms <= \(platform.clock.nowMs)
                  OR l.state <> 'published' OR l.version <> s.item_version) LIMIT 100
                """
            ).map { $0.integer("id") }
        }
        guard !ids.isEmpty else { return false }
        try await platform.database.write { try Sale.endAll(where: "id IN (\(list: ids))", in: $0) }
        return true
    }
}
