import EdgeServer
import EdgeTypes
import Hummingbird
import NodeRuntime
import Pools

/// What the shards of some nodes hold, as far as it matters to a plan that moves them.
struct ShardHoldings: ReplyRecord, Decodable {
    struct Pool: ReplyRecord, Decodable {
        var units: Int64 = 0
        var pool = TopologyReply.Pool()
    }

    /// The shards that the nodes lead, and about how many bytes their copies have together.
    var shards = 0
    var bytes = 0
    var pools: [Pool] = []
    var groupLayouts: [TopologyReply.GroupLayout] = []

    var averageBytes: Int64 { Int64(bytes / max(1, shards)) }

    static func add(to routes: AdminRoutes, _ runner: NodeRunner) {
        routes.post("/v1/node/holdings", "One node's part of /v1/topology?pools=1.") { _, _ in
            try await own(runner)
        }
    }

    /// Only this node's `shards` and `bytes`.
    static func sizes(_ runner: NodeRunner) async throws -> Self {
        var holdings = Self()
        for loop in runner.loops {
            let served = try await loop.served().get()
            holdings.shards += served.shards
            holdings.bytes += served.bytes
        }
        return holdings
    }

    /// Of the nodes that `AdminPeers.sample` reaches.
    static func ofCluster(_ runner: NodeRunner) async throws -> Self {
        merged(try await AdminPeers(runner).sample(.holdings) { try await own(runner) })
    }

    private static func own(_ runner: NodeRunner) async throws -> Self {
        var holdings = try await sizes(runner)
        for loop in runner.loops {
            holdings.pools += try await loop.spreadPools().get().map { spread in
                let pool = TopologyReply.Pool(
                    name: "\(spread.name)", family: "\(spread.family)",
                    shards: spread.shards.map { Int($0) })
                return Pool(units: spread.units, pool: pool)
            }
            var names: [SliceLayout: [String]] = [:]
            for (name, layout) in try await loop.layoutsOfGroups().get() {
                names[layout, default: []].append("\(name)")
            }
            for (layout, groups) in names {
                let serving = layout.table.map { Int(layout.shards[Int($0) - 1]) }
                holdings.groupLayouts.append(.init(groups: groups, servingShards: serving))
            }
        }
        return merged([holdings])
    }

    /// Keeps the 100 largest pools, and 32 layouts with 100 names each, in an order that does not
    /// depend on that of the parts.
    private static func merged(_ parts: [Self]) -> Self {
        var all = Self()
        var pools: [[String]: Pool] = [:]
        var names: [[Int]: Set<String>] = [:]
        for part in parts {
            all.shards += part.shards
            all.bytes += part.bytes
            for one in part.pools { pools[[one.pool.family, one.pool.name]] = one }
            for one in part.groupLayouts {
                names[one.servingShards, default: []].formUnion(one.groups)
            }
        }
        func rank(_ one: Pool) -> (Int64, String, String) {
            (-one.units, one.pool.name, one.pool.family)
        }
        all.pools = Array(pools.values.sorted { rank($0) < rank($1) }.prefix(100))
        let layouts = names.map { serving, groups in
            TopologyReply.GroupLayout(
                groups: Array(groups.sorted().prefix(100)), servingShards: serving)
        }
        let sorted = layouts.sorted { $0.groups.lexicographicallyPrecedes($1.groups) }
        all.groupLayouts = Array(sorted.prefix(32))
        return all
    }
}
