import EdgeLedger
import EdgeMachine
import Wallets

/// What an account must be allowed to read in order to use views, which run with its own rights.
package enum ReaderGrants {
    package static let views = StoreSchema.views.map(\.name)

    /// The views of pools, money and timers. Those of rooms, inboxes and draws are left out.
    private static let reportViews =
        (StoreView.ledger + CashierViews.all).map(\.name)
        + (Projection.wallets.tables.map(\.name) + ["timers", "rain_prizes"]).map { "v1_" + $0 }

    /// The names of views, and of the tables that they read.
    ///
    /// - Parameter wanted: empty for all that reports and `ledger verify` need.
    package static func objects(for wanted: [String]) -> [String] {
        let names = wanted.isEmpty ? reportViews : wanted
        let tables = Set(StoreSchema.tables.map(\.name))
        var objects: Set = wanted.isEmpty ? [FeatureTables.exportFiles.name] : []
        for view in StoreSchema.views where names.contains(view.name) {
            objects.insert(view.name)
            let query = view.query(.mysql, view.schemas[view.schemas.count - 1])
            let sources = query.matches(of: /(?:FROM|JOIN)\s+`?(\w+)/).map { String($0.1) }
            objects.formUnion(tables.intersection(sources))
        }
        return objects.sorted()
    }
}
