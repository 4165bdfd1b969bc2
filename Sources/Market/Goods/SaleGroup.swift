import DownpourClient
import Logging

/// The group on the edge that holds a buyer's limit over all variants of a sale.
enum SaleGroup {
    /// The size from which the edge gives a layout to a SKU without a group.
    private static let largeUnits: Int64 = 20_000
    /// The edge rejects a draw that has fewer units for each slice.
    private static let drawUnitsPerSlice: Int64 = 100

    /// Creates the group, with a layout if the sale is large. An existing group keeps its slices.
    ///
    /// - Parameter rows: one for each variant, the lead first.
    static func create(_ name: String, for rows: [Sale], _ platform: Platform) async throws {
        let limits = GroupLimits(wins: Int(rows[0].limit))
        if try await suitsLayout(rows, platform) {
            guard try await platform.edge.call(.groupInfo(name)) == nil else { return }
            do {
                // An edge that is being upgraded replies TRYAGAIN, and the sale must not wait for it.
                return try await platform.edge.call(
                    .groupSet(name, limits, layout: true), timeout: .seconds(2))
            } catch {
                platform.log.warning("creating the group \(name) without a layout: \(error)")
            }
        }
        try await platform.edge.call(.groupSet(name, limits))
    }

    private static func suitsLayout(_ rows: [Sale], _ platform: Platform) async throws -> Bool {
        guard rows.reduce(0, { $0 + $1.units }) >= largeUnits else { return false }
        guard rows[0].draw != nil else { return true }
        // A group's slices are known only once they cannot change. At most one for each shard serves.
        let shards = Int64(try await platform.edge.call(.shards()).count)
        return rows.allSatisfy { $0.units >= shards * drawUnitsPerSlice }
    }
}
