import CLILoad
import CLIShared
import CLIStore
import ChildNodes
import EdgeAdmin
import EdgeLedger
import EdgeStores
import EdgeTypes
import Pools
import StoreQueries

/// The steps that the demo's rain and its trial share.
extension DemoCluster {
    /// `HOST:PORT` of every node, with commas.
    var respAddresses: String { nodes.map(\.resp).joined(separator: ",") }
    /// Of a crowd. Few connections make large batches, as an app's back end does.
    var connections: Int { 2 * nodes.count }

    /// Asks the nodes for each user's node. Returns nil if any node will do.
    func routes() -> UserRoutes? {
        try? LoadDriver(routingTo: respAddresses, count: nodes.count).lines.routes
    }

    /// Creates a rain and warms it, as an operator does, so that no user waits for a slice's setup.
    ///
    /// - Parameter sponsor: nil makes a rain without wallets.
    func createRain(
        _ id: String, packets: Int64, amountFen: Int64, from sponsor: DemoSponsor?
    ) async throws {
        var draft: CommandBody = ["id": id, "amount": amountFen, "count": packets]
        if nodes.count == 1 {
            draft["slices"] = 1
        } else if !UserRoutes.isLarge(units: packets) {
            // The rain is too small for a layout, but every node should get a part of it.
            draft["slices"] = min(packets, Int64(16 * nodes.count))
        }
        if let sponsor {
            draft["from"] = sponsor.wallet
            draft["durability"] = "journal"
        }
        try await nodes[0].client.retrying(AdminAPI.pool(.rainCreate), draft)
        try await nodes[0].client.retrying(AdminAPI.pool(.rainWarm).at(id))
    }

    /// Compares all nodes' journals with the store, and with Redis if one is given.
    func audit(redis: String?) throws -> AuditReport {
        let data = nodes.map(\.data)
        return try AuditCommand.audit(data[0], data.dropFirst(), store: storeURL, redis: redis)
    }

    /// What each node's shards gave, as the store has it: those that it serves now.
    private func shares(rain: String) async throws -> [DemoResult.Share] {
        let store = try StoreURL(storeURL)
        let totals = try StoreHistory(store).claimsByShard(ofPool: rain)
        let told = try await nodes[0].client.require(AdminAPI.shards)
        let owners = try told.read().shards.map(\.nodes.first)
        return nodes.map { node in
            let owned = totals.filter {
                nodes.count == 1 || owners[Int($0.shard)] == node.name
            }
            return DemoResult.Share(
                node: node.name,
                shards: nodes.count == 1
                    ? owners.count : owners.count { $0 == node.name },
                grants: owned.reduce(0) { $0 + $1.claims }, fen: owned.reduce(0) { $0 + $1.fen })
        }
    }

    /// Waits until the store has every claim of the rain: a node's word that it lags behind by
    /// nothing may be some milliseconds old.
    func drain(rain: String, claims: Int64) async throws -> [DemoResult.Share] {
        for _ in 0..<2_400 {
            var lag: Int64 = 0
            for node in nodes where node.isRunning {
                lag +=
                    try await node.client.require(AdminAPI.status).read()
                    .lagEntries ?? 0
            }
            if lag == 0 {
                let shares = try await shares(rain: rain)
                if shares.reduce(0, { $0 + $1.grants }) >= claims { return shares }
            }
            try await Task.sleep(for: .milliseconds(50))
        }
        Console.note("downpour demo: the store did not catch up within two minutes")
        throw Exit.failed
    }
}
