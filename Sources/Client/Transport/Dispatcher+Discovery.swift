import NIOCore
import Synchronization

/// Follows the cluster's list of serving nodes, if the configuration names a region.
extension Dispatcher {
    /// The most nodes that are used in the client's region, and in all others, beside the configured ones.
    private static let mostNear = 8
    private static let mostFar = 2

    /// Takes the last list, and asks for the next when it is due. No call waits for that, and after a
    /// failure the known nodes stay.
    func discover() {
        guard let region = configuration.region, !isClosed else { return }
        if let listed = discovered.withLock({ $0.take() }) { follow(listed, region: region) }
        guard discoverAt <= .now() else { return }
        discoverAt = .now() + configuration.discoveryInterval.timeAmount
        Task { [self] in
            let command = Command<[NodeInfo]>.nodes()
            let job = Job([command.request], timeout: configuration.timeout)
            job.isDiscovery = true
            let replies = await withCheckedContinuation { submit(job, $0) }
            // Not through the event loop, which may be shut down once the client is closed.
            let listed = try? command.result(of: replies[0]).get()
            discovered.withLock { $0 = listed }
        }
    }

    private func follow(_ listed: [NodeInfo], region: String) {
        let known = Set(nodes.map(\.address))
        let serving = listed.filter(\.isServing)
        guard !serving.isEmpty else { return }
        // Known nodes come first, so that connections last.
        func choose(_ count: Int, isNear: Bool) -> Set<String> {
            let all = serving.filter { ($0.region == region) == isNear }.compactMap(\.resp)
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
