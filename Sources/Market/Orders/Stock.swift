import DownpourClient

/// A listing's units on the edge.
///
/// The edge allows far fewer open SKUs than a market may have listings, so a SKU is created at its
/// listing's first checkout. It has no price, because prices change and each order keeps its own.
enum Stock {
    static let prefix = "market:car:"

    static func sku(_ listing: Int64) -> String { prefix + String(listing) }

    /// The units that a checkout could reserve at this moment.
    static func available(of listing: Listing, _ platform: Platform) async throws -> Int64 {
        guard listing.state == .published else { return 0 }
        return try await info(listing.id, platform).map { Int64($0.available) } ?? listing.units
    }

    /// Creates the listing's SKU if it has none, and gives its new orders this time to pay.
    static func prepare(
        _ listing: Int64, units: Int64, holdSeconds: Int64, _ platform: Platform
    ) async throws {
        let hold = Duration.seconds(holdSeconds)
        if let known = try await info(listing, platform) {
            guard known.holdSeconds != holdSeconds else { return }
            // A SKU takes a limited number of changes. After those, it sells with its last time.
            _ = try? await platform.edge.call(.stockAlter(sku(listing), hold: hold))
            return
        }
        let options = PoolOptions(limit: Int(units), slices: 1)
        do {
            try await platform.edge.call(
                .stockCreate(sku(listing), units: Int(units), hold: hold, options: options))
        } catch  where error.code == .exists {
            // A copy with another time to pay created it first.
        }
    }

    private static func info(_ listing: Int64, _ platform: Platform) async throws -> StockInfo? {
        do { return try await platform.edge.call(.stockInfo(sku(listing))) } catch
            where error.code == .noStock
        {
            return nil
        }
    }
}
