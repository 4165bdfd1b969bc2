import EdgeMachine

extension HTTPRoute {
    /// The rate on one event loop at which routes of `.usersShard` may read the store, together. They
    /// do that for claims and orders that have left memory.
    static let archivedPerSecond = 10_000

    /// The manual's table of routes must say the same.
    @inline(__always) var importance: Importance {
        switch self {
        case .grab, .claims, .reserve, .orders, .order, .cancel: .critical
        case .payment, .paymentPage, .cashier, .trade: .critical
        case .health, .ready, .serving: .critical
        case .webSocket, .nodes: .normal
        case .rain, .stock, .rooms, .wallet, .walletHistory, .unknown, .badID: .low
        }
    }

    /// Why a crowd can call this route. The manual's table of routes must say the same.
    @inline(__always) var crowdCost: CrowdCost {
        switch self {
        case .health, .ready, .serving, .nodes, .paymentPage, .unknown, .badID: .local
        // This is the upgrade. The methods declare their own costs.
        case .webSocket: .local
        // An order is on the shard of its buyer's slice, and so is the result of a draw.
        case .grab, .claims, .reserve, .orders, .order, .cancel, .wallet: .usersShard
        // Only a provider's signature gets it past the node. It then goes to the payer's shards.
        case .payment: .usersShard
        case .rain, .stock, .rooms: .shared
        // Each of these can query the store, and a new payment also calls its provider.
        case .walletHistory, .cashier: .limited(perSecond: 2_000)
        case .trade: .limited(perSecond: 5_000)
        }
    }
}
