import EdgeCore
import EdgeMemory
import Pools
import Simulator

/// Memory that is asked for before it is read.
extension CapacityRun {
    /// Asks for what the next events read, link by link: with hundreds of nodes and batches of
    /// one, waiting for memory is most of the work.
    ///
    /// - Parameter isNewRun: nothing of what comes was seen before.
    @inline(__always)
    mutating func lookAhead(isNewRun: Bool) {
        for link in 0..<Foresight.links {
            let last = (Foresight.links - link) * Foresight.distance - 1
            for index in (isNewRun ? 0 : last)...last { foresee(link, index) }
        }
    }

    @inline(__always)
    private mutating func foresee(_ link: Int, _ index: Int) {
        guard let event = queue.ahead(index) else { return }
        var slot = Int(event.payload & Happening.mask)
        switch event.payload >> Happening.shift {
        case Happening.arrives: if link == 0 { return flights.prefetch(slot) }
        case Happening.wakes:
            // The loop's first request has waited, and has left the cache since it came.
            let loop = slot
            if link == 0 { return servers.prefetch(loop) }
            guard let first = servers[loop].queue.first else { return }
            slot = Int(first)
            if link == 1 {
                flights.prefetch(slot)
                return nodes.prefetch(loop, bytes: EdgeNode.hotBytes)
            }
            if link == 2, servers[loop].queue.count > 1 {
                flights.prefetch(Int(flights[slot].next))
            }
        default: return
        }
        let node = Int(flights[slot].node)
        if link == 1 {
            servers.prefetch(node)
            // Unless loops share CPUs, each has the processor of its own number.
            processors.prefetch(min(node, processors.count - 1))
        }
        guard flights[slot].stage == .entering || flights[slot].stage == .forwarded else { return }
        guard flights[slot].call == nil, !flights[slot].isReturning else { return }
        if link == 1 { return nodes.prefetch(node, bytes: EdgeNode.hotBytes) }
        let pool = Int(flights[slot].pool)
        let user = pools[pool].userID(flights[slot].user)
        switch link {
        case 2: nodes[node].prefetch(pools[pool].key, user, .pool)
        case 3: nodes[node].prefetch(pools[pool].key, user, .slot)
        default:
            // Others are forwarded, and read no slice.
            guard flights[slot].stage == .forwarded else { return }
            let next: PoolMachine.PrefetchLink = link == 4 ? .slice : link == 5 ? .claim : .end
            nodes[node].prefetch(pools[pool].key, user, next)
        }
    }
}

/// How far ahead memory is asked for: the request, its node, and five links inside the core, each
/// four events nearer.
private enum Foresight {
    static let links = 7
    static let distance = 4
}
