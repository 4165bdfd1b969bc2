/// Why a route or method stays cheap when every phone of a show calls it at once.
public enum CrowdCost: Hashable, Sendable {
    /// The caller's own event loop replies from its memory.
    case local
    /// It costs only a shard that follows from the user, so a crowd spreads over the cluster.
    case usersShard
    /// Equal calls share one read (see `SharedReads`), or are added up and reported by the clock.
    case shared
    /// Calls beyond this rate on one event loop are rejected, with a time to come back.
    case limited(perSecond: Int)
}
