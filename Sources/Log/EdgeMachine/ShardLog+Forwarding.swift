import EdgeCluster
public import EdgeMemory
public import EdgeTypes

/// A request for a shard that no node serves at the moment.
public struct MovingRequest: Sendable {
    public var request: Request
    var payload: Payload?
    var shard: ShardID
    /// The time of the monotonic clock at which its client is told to try again.
    var untilNs: UInt64
}

/// Requests for shards of other cores and nodes.
///
/// A request waits briefly while its shard has no owner. A planned move takes milliseconds, and
/// clients should not see an error because of it.
extension ShardLog {
    /// The most requests of a core that wait for an owner; more get `TRYAGAIN`.
    public static let movingLimit = 4_096
    /// The longest wait. A move takes less, and a failover takes longer.
    public static let movingNs: UInt64 = 500_000_000

    /// The core or node that serves a shard; nil if none does.
    @inlinable
    public func route(to shard: ShardID) -> Route? {
        let owner = owners[Int(shard)]
        if owner == UInt16(node) { return .core(placement.core(of: shard)) }
        return owner == Self.noOwner ? nil : .node(Int(owner))
    }

    /// Passes a request on to the shard's primary.
    ///
    /// A request that is on its way to another shard keeps that target, and only the target's core
    /// redirects it. Cores in between may hold outdated definitions, and would send it in circles.
    public mutating func forward(
        _ request: Request, _ payload: Payload?, to shard: ShardID, into effects: inout EffectBuffer
    ) {
        var request = request
        if payload == nil { request.payload = -1 }
        request.userText = -1
        let shard = pendingTarget(of: request) ?? shard
        request.targetPlusOne = shard &+ 1
        // Cores and nodes may disagree about the owner for a while, so the hops are limited.
        guard let route = route(to: shard), request.hops < Limits.hops, !goesBack(request, route)
        else {
            guard isReplicated, request.hops < Limits.hops, moving.count < Self.movingLimit else {
                return refuseMoving(request, shard, into: &effects)
            }
            let untilNs = now.monotonicNs &+ Self.movingNs
            return moving.append(
                MovingRequest(request: request, payload: payload, shard: shard, untilNs: untilNs))
        }
        request.hops += 1
        counters.forwards &+= 1
        guard spoken >= ProtocolVersion.tagsAndCartTerms || route.isCore else {
            var readable = payload
            request.dropTags(from: &readable)
            return effects.forwards.append(Forward(to: route, request: request, payload: readable))
        }
        effects.forwards.append(Forward(to: route, request: request, payload: payload))
    }

    private func pendingTarget(of request: Request) -> ShardID? {
        guard request.targetPlusOne > 0, Int(request.targetPlusOne) <= owners.count else {
            return nil
        }
        let target = request.targetPlusOne - 1
        return isLocal(target) ? nil : target
    }

    /// Passes a client's request to another core of this node.
    ///
    /// - Returns: false if the request has been forwarded before; nothing is sent then.
    public mutating func pass(
        _ request: Request, _ payload: Payload?, toCore other: Int, into effects: inout EffectBuffer
    ) -> Bool {
        precondition(other != core)
        guard request.hops == 0, !goesBack(request, .core(other)) else { return false }
        var request = request
        if payload == nil { request.payload = -1 }
        (request.userText, request.hops) = (-1, 1)
        counters.forwards &+= 1
        effects.forwards.append(Forward(to: .core(other), request: request, payload: payload))
        return true
    }

    /// Takes out the waiting requests whose shard has an owner again, and rejects those that have
    /// waited too long. Complexity: O(waiting requests).
    public mutating func takeMovable(into effects: inout EffectBuffer) -> RequestBatch {
        var ready = RequestBatch(capacity: 64)
        ready.storageIsFull = isStorageFull
        var left: [MovingRequest] = []
        for item in moving {
            if let route = route(to: item.shard), !goesBack(item.request, route) {
                if let payload = item.payload {
                    ready.append(item.request, payload: payload)
                } else {
                    ready.requests.append(item.request)
                }
            } else if now.monotonicNs < item.untilNs {
                left.append(item)
            } else {
                refuseMoving(item.request, item.shard, into: &effects)
            }
        }
        moving = left
        return ready
    }

    /// A request never returns to the core that it came from, which reserves one place for its reply.
    private func goesBack(_ request: Request, _ route: Route) -> Bool {
        route.isCore && route.core == Int(request.ticket.core) && route.core != core
    }

    private mutating func refuseMoving(
        _ request: Request, _ shard: ShardID, into effects: inout EffectBuffer
    ) {
        counters.errors &+= 1
        effects.fail(
            request.ticket, .tryAgain,
            "shard \(shard) is unavailable; retry, or see `downpour cluster status`",
            waits: false)
    }
}
