import DownpourClient

/// The group on the edge that holds a buyer's limit over all variants of a sale.
enum SaleGroup {
    /// The size from which the edge gives a layout to a SKU without a group.
    private static let largeUnits: Int64 = 20_000

    /// Creates the group, with a layout if the sale is large. An existing group keeps its slices.
    ///
    /// - Parameter rows: one for each variant, the lead first.
    static func create(_ name: String, for rows: [Sale], _ platform: Platform) async throws {
        let limits = GroupLimits(wins: Int(rows[0].limit))
        let isNew = try await platform.edge.call(.groupInfo(name)) == nil
        if rows.reduce(0, { $0 + $1.units }) >= largeUnits {
            guard isNew else { return }
            return try await platform.edge.call(.groupSet(name, limits, layout: true))
        }
        // One slice sells in order of arrival, to the last unit.
        try await platform.edge.call(.groupSet(name, limits, slices: isNew ? 1 : nil))
    }
}
