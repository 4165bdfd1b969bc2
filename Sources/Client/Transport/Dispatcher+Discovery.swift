import NIOCore
import Synchronization

/// Follows the cluster's list of serving nodes, and its table of the shards' nodes.
extension Dispatcher {
    /// The most nodes that are used in the client's region, and in all others, beside the configured ones.
    private static let mostNear = 64
    private static let mostFar = 2

    /// Takes the last list, and asks for the next when it is due. No call waits for that, and after a
    /// failure the known nodes stay.
    func discover(needsRoutes: Bool) {
        let discovers = configuration.discovers || configuration.region != nil
        guard discovers || nodes.count > 1, !isClosed else { return }
        let found = discovered.withLock { exchange(&$0, with: (nil, nil)) }
        if discovers, let listed = found.nodes { follow(listed, region: configuration.region) }
        if let newer = found.routes { routes = newer }

        let (now, interval) = (NIODeadline.now(), configuration.discoveryInterval.bounded)
        let lifetime = (interval * routes.lifetime).timeAmount
        let asksRoutes = needsRoutes && routesAskedAt.map { now - $0 >= lifetime } != false
        guard asksRoutes || (discovers && discoverAt <= now) else { return }
        discoverAt = now + interval.timeAmount
        if asksRoutes { routesAskedAt = now }
        Task { await ask(withRoutes: asksRoutes) }
    }

    /// Leaves its result under a lock, because the event loop may be shut down by then.
    private func ask(withRoutes: Bool) async {
        let (nodes, shards) = (Command<[NodeInfo]>.nodes(), Command<[ShardInfo]>.shards())
        let job = Job(
            [nodes.request] + (withRoutes ? [shards.request] : []), timeout: configuration.timeout)
        job.isDiscovery = true
        let replies = await withCheckedContinuation { submit(job, $0) }
        guard let listed = try? nodes.result(of: replies[0]).get() else { return }
        discovered.withLock { $0.nodes = listed }
        guard withRoutes, let table = try? shards.result(of: replies[1]).get() else { return }
        var regions: [String: String] = [:]
        for node in listed { if let address = node.resp { regions[address] = node.region } }
        let routes = Routes(primaries: table.map(\.resp), regions: regions)
        discovered.withLock { $0.routes = routes }
    }

    private func follow(_ listed: [NodeInfo], region: String?) {
        let known = Set(nodes.map(\.address))
        let serving = listed.filter(\.isServing)
        guard !serving.isEmpty else { return }
        // Known nodes come first, so that connections last.
        func choose(_ count: Int, isNear: Bool) -> Set<String> {
            let all = serving.filter { (region == nil || $0.region == region) == isNear }
                .compactMap(\.resp)
            let new = all.filter { !known.contains($0) }.shuffled()
            return Set((all.filter { known.contains($0) } + new).prefix(count))
        }
        let near = choose(Self.mostNear, isNear: true)
        let wanted = near.union(choose(Self.mostFar, isNear: false)).union(configuration.nodes)
        nodes += wanted.subtracting(known).compactMap {
            try? Node($0, breakerThreshold: configuration.breakerThreshold)
        }
        for node in nodes {
            node.isNear = near.contains(node.address)
            node.isUnlisted = !wanted.contains(node.address)
        }
        // A node that owes replies goes with a later list.
        let gone = nodes.filter { $0.isUnlisted && $0.connections.allSatisfy { $0.load == 0 } }
        nodes.removeAll { node in gone.contains { $0 === node } }
        for connection in gone.flatMap(\.connections) {
            connection.close("the node does not serve")
        }
    }
}
