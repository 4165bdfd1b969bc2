import EdgeTypes
import NIOCore
import Wallets

/// Which of a generator's addresses leads to each user's node, for users without a region.
///
/// The table is read once. If a shard moves later, its former node forwards the requests.
struct UserRoutes: Sendable {
    /// The kind of the addresses, as the reply of `SHARDS` names it.
    enum Listener: String { case resp, http }

    /// By shard, the index of its primary's address; nil if that is not among the addresses.
    private let nodes: [Int?]

    /// Returns nil if there is only one address, or if the cluster names none of them.
    init?(to addresses: [SocketAddress], _ listener: Listener, asking control: LoadDriver) {
        guard addresses.count > 1, let rows = control.send(["SHARDS"])[0]?.rows else { return nil }
        let primaries = rows.map { $0[listener.rawValue] ?? "" }
        var indices: [String: Int] = [:]
        for primary in Set(primaries) {
            guard let address = try? LoadTarget.addresses(primary).first else { continue }
            indices[primary] = addresses.firstIndex(of: address)
        }
        guard !indices.isEmpty else { return nil }
        nodes = primaries.map { indices[$0] }
    }

    /// The index of the address of the user's node, if it is known.
    func node(of user: UserName) -> Int? {
        nodes[Int(WalletName(user: user).shard(of: nodes.count))]
    }

    /// True if a pool is large enough for a layout, in which each user's node decides for the user.
    static func isLarge(units: Int64) -> Bool {
        PoolDefinition.automaticSlices(units: units, draw: nil, nodes: 1, regions: 1) > 1
    }
}

extension LoadDriver {
    /// Opens `count` RESP connections to `HOST:PORT,…`, and sends each user to the user's node.
    convenience init(routingTo addresses: String, count: Int) throws {
        let target = LoadTarget(resp: try LoadTarget.addresses(addresses))
        try self.init(connectingTo: target, count: count)
        lines.routes = UserRoutes(to: target.resp, .resp, asking: self)
    }
}
