import Authentication
import CLILoad
import CapacitySimulator
import ChildNodes
import EdgeTypes
import Foundation
import Glibc
import Simulator

/// One kind of closed-loop load on fresh nodes, and the CPU time that they spend on it.
struct NodeProbe {
    var shape = ProbeCluster.Shape()
    var via = Entrance.Via.resp
    /// Shared connections; nil opens one for each request, or for each WebSocket user.
    var connections: Int? = 64
    /// Requests that are open at once. More than there are connections need RESP's pipelining.
    var open = 64
    var durability = Durability.memory
    var isSale = false
    var paysOrders = false
    /// Viewers of a room that gets events while a user arrives every 50 ms.
    var viewers = 0
    /// The requests that are prepared. The probe ends early if it has sent them all.
    var requests = 400_000
    /// True also measures the store's thread, by letting it work off its backlog afterwards.
    var measuresStore = false

    struct Result {
        /// Per request; or per event and viewer, if the probe has a room.
        var servingNs = 0.0
        var steps = 0.0
        var storeShare = 0.0
        var storeRowNs = 0.0
        /// With one open request: the time from each reply to the next.
        var gapsNs: [UInt64] = []
    }

    private static let webSockets = 4_000

    func run(
        forNs: UInt64, in directory: URL, cpus: (nodes: Int32, own: Int32)?,
        _ children: ChildProcesses
    ) throws -> Result {
        var shape = shape
        shape.hasTokens = shape.hasTokens || via == .websocket || viewers > 0
        let cluster = try ProbeCluster(shape, in: directory, cpus: cpus, children)
        let (scenario, arrivals) = crowd(shape)
        let keys = try TokenKeyRing(ProbeCluster.tokenKey)
        let requests = try LoadRequests(
            scenario, arrivals: arrivals, prefix: "", keys: keys)
        try cluster.waitUntilReady()
        let target = cluster.target
        let run = LoadRun(
            requests,
            lines: LoadLines(
                requests, target, shared: connections ?? 0, pipelines: open > connections ?? 0),
            control: try LoadDriver(connectingTo: target, count: shape.nodes),
            bounds: LoadDriver.Bounds(open: open, sendsForNs: forNs))
        try run.open()
        var result = Result()
        var lastNs: UInt64?
        let before = cluster.usage
        try run.play(leadMs: 0) { nowNs in
            if open == 1, let lastNs { result.gapsNs.append(nowNs - lastNs) }
            lastNs = nowNs
        }
        let after = cluster.usage
        let count = Double(viewers > 0 ? run.workload.deliveries : run.driver.sent)
        guard count > 0, run.tallies.allSatisfy({ $0.failed == 0 }) else {
            throw LoadFailure(description: "the nodes replied \(run.tallies[0].outcomes)")
        }
        let servingNs = after.servingNs - before.servingNs
        let backgroundNs = after.backgroundNs - before.backgroundNs
        result.servingNs = servingNs / count
        result.steps = (after.steps - before.steps) / count
        result.storeShare = backgroundNs / max(1, servingNs + backgroundNs)
        if measuresStore {
            usleep(UInt32(forNs / 1_000))
            let rows = max(1, count - cluster.storeLag)
            result.storeRowNs = (cluster.usage.backgroundNs - before.backgroundNs) / rows
        }
        return withExtendedLifetime(cluster) { result }
    }

    /// Every request is a new user's, and is granted. WebSocket users go through several rains.
    private func crowd(_ shape: ProbeCluster.Shape) -> (CapacityScenario, [ArrivalSchedule.Arrival])
    {
        let users = via == .websocket ? Self.webSockets : requests
        let pools = (0..<requests / users).map { index in
            var pool = CapacityScenario.Pool(
                name: "calibration-pool-\(index)", users: UInt64(users), packets: Int64(users) * 2,
                amountFen: isSale ? 100 : Int64(users) * 200,
                slices: shape.nodes * shape.cores > 1 ? 32 : 8,
                arrivals: .notified(.constant(ns: 0), reaction: .constant(ns: 0)))
            pool.kind = isSale ? .stock : .spread
            pool.durability = durability
            pool.payments.share = paysOrders ? 1 : 0
            pool.payments.afterNs = 0
            return pool
        }
        var scenario = CapacityScenario(name: "probe", nodes: shape.nodes, shards: 64, pools: pools)
        scenario.entrance = Entrance(
            via: via, connections: connections == nil ? .each : .standard,
            hasTokens: shape.hasTokens && via != .resp, hasTLS: shape.hasTLS)
        if viewers > 0 {
            scenario.rooms = [.init(name: "room", viewers: viewers, eventsPerSecond: 20)]
        }
        let arrivals = (0..<pools.count * users).map { place in
            ArrivalSchedule.Arrival(
                sendNs: viewers > 0 ? UInt64(place) * 50_000_000 : 0,
                user: UInt64(place % users + 1) &* 0x9e37_79b9_7f4a_7c15,
                pool: UInt16(place / users))
        }
        return (scenario, arrivals)
    }
}
