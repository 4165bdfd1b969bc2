import DownpourClient

/// A listing's units on the edge.
///
/// The edge allows far fewer open SKUs than a market may have listings, so a SKU is created at its
/// listing's first checkout. It has no price, because prices change and each order gets its own.
///
/// The SKU counts against the edge's limit of open sales until the car is sold, even if the listing
/// is withdrawn. `downpour stock close` frees its place, but the listing can then never be sold.
enum Stock {
    private static let prefix = "market:car:"

    /// The time keeps a listing of a new or restored database, whose id may have been used before,
    /// away from the earlier listing's SKU.
    static func sku(_ listing: Listing) -> String { "\(prefix)\(listing.id):\(listing.createdAt)" }

    /// The listing that an order's event is about, or nil if its SKU is not one of this market's.
    static func listing(of event: Event, in db: any Connection) throws -> Listing? {
        guard let name = event.data?["sku"]?.text, name.hasPrefix(prefix),
            let id = Int64(name.dropFirst(prefix.count).prefix { $0 != ":" }),
            let listing = try Listing.find(id, in: db), sku(listing) == name
        else { return nil }
        return listing
    }

    /// The units that a checkout could reserve at this moment.
    static func available(of listing: Listing, _ platform: Platform) async throws -> Int64 {
        guard listing.state == .published else { return 0 }
        let onEdge =
            try await info(sku(listing), platform).map { Int64($0.available) } ?? listing.units
        let inSales = try await platform.database.readLatest {
            try Item(listing).unitsInSales(in: $0)
        }
        return max(onEdge - inSales, 0)
    }

    /// The units of a sale's row that no buyer has.
    static func available(in sale: Sale, _ platform: Platform) async throws -> Int64 {
        guard sale.state != .ended else { return 0 }
        return try await info(sale.sku, platform).map { Int64($0.available) } ?? sale.units
    }

    /// Creates the listing's SKU if it has none, and gives its new orders this time to pay.
    static func prepare(
        _ listing: Listing, holdSeconds: Int64, _ platform: Platform
    ) async throws {
        let hold = Duration.seconds(holdSeconds)
        platform.consoleNames.add(listing.title, for: .sku(sku(listing)))
        if let known = try await info(sku(listing), platform) {
            guard known.holdSeconds != holdSeconds else { return }
            // A SKU takes a limited number of changes. After those, it sells with its last time.
            _ = try? await platform.edge.call(.stockAlter(sku(listing), hold: hold))
            return
        }
        var options = PoolOptions(limit: Int(listing.units), slices: 1)
        options.maker = .shop
        do {
            try await platform.edge.call(
                .stockCreate(sku(listing), units: Int(listing.units), hold: hold, options: options))
        } catch {
            // A copy with another time to pay created it first. With `catch where` in place of this
            // guard, Swift 6.3.1 crashes on the variable above.
            guard error.code == .exists else { throw error }
        }
    }

    /// Closes a SKU if it exists. A listing that was sold only through sales has none of its own.
    static func close(_ sku: String, _ platform: Platform) async throws {
        do { try await platform.edge.call(.close(.stock(sku))) } catch {
            guard error.code == .noStock else { throw error }
        }
    }

    private static func info(_ sku: String, _ platform: Platform) async throws -> StockInfo? {
        do { return try await platform.edge.call(.stockInfo(sku)) } catch
            where error.code == .noStock
        {
            return nil
        }
    }
}
