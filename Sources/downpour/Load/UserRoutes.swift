import EdgeTypes
import NIOCore
import Wallets

/// Which of a generator's addresses leads to each user's node, for users without a region.
///
/// The table is read once. If a shard moves later, its former node forwards the requests.
package struct UserRoutes: Sendable {
    /// The kind of the addresses, as the reply of `SHARDS` names it.
    enum Listener: String { case resp, http }

    /// The given addresses. Those of nodes with `loop-ports` are replaced by the ports of their loops.
    let addresses: [SocketAddress]
    /// By shard, an index of `addresses`; nil if its users' node is not among them.
    private let nodes: [Int?]

    /// Returns nil if there is only one address, or if the cluster names none of them.
    init?(to given: [SocketAddress], _ listener: Listener, asking control: LoadDriver) {
        guard given.count > 1 || listener == .http, let rows = control.send(["SHARDS"])[0]?.rows
        else { return nil }
        var resolved: [String: SocketAddress] = [:]
        for text in Set(
            rows.flatMap { [$0[listener.rawValue], $0["loop_http"]] }.compactMap { $0 })
        {
            resolved[text] = try? LoadTarget.addresses(text).first
        }
        var ports = given.map { _ in [SocketAddress]() }
        let targets = rows.map { row -> SocketAddress? in
            guard let primary = resolved[row[listener.rawValue] ?? ""],
                let node = given.firstIndex(of: primary)
            else { return nil }
            let target = listener == .http ? resolved[row["loop_http"] ?? ""] ?? primary : primary
            if !ports[node].contains(target) { ports[node].append(target) }
            return target
        }
        for node in given.indices where ports[node].isEmpty { ports[node] = [given[node]] }
        // The nodes alternate, because a retry goes to the next address.
        addresses = (0..<(ports.map(\.count).max() ?? 0)).flatMap { rank in
            ports.compactMap { $0.dropFirst(rank).first }
        }
        let indices = Dictionary(zip(addresses, 0...)) { first, _ in first }
        nodes = targets.map { $0.flatMap { indices[$0] } }
        guard addresses.count > 1, nodes.contains(where: { $0 != nil }) else { return nil }
    }

    /// The index of the address of the user's node, if it is known.
    package func node(of user: UserName) -> Int? {
        nodes[Int(WalletName(user: user).shard(of: nodes.count))]
    }

    /// True if a pool is large enough for a layout, in which each user's node decides for the user.
    package static func isLarge(units: Int64) -> Bool {
        PoolDefinition.automaticSlices(units: units, draw: nil, nodes: 1, regions: 1) > 1
    }
}

extension LoadDriver {
    /// Opens `count` RESP connections to `HOST:PORT,…`, and sends each user to the user's node.
    package convenience init(routingTo addresses: String, count: Int) throws {
        let target = LoadTarget(resp: try LoadTarget.addresses(addresses))
        try self.init(connectingTo: target, count: count)
        lines.routes = UserRoutes(to: target.resp, .resp, asking: self)
    }
}
