/// What a reply may wait for. A connection's replies keep their order, so each lane has its own
/// connections. A batch takes the last lane of its commands.
enum Lane: Int, CaseIterable {
    /// Only the cluster's own nodes. A few connections carry any number of jobs.
    case shared
    /// The store, if the pool, order or trade has left memory.
    case archive
    case store
    case provider
    /// A lock or an event. Such jobs never share a connection.
    case waiting

    /// A node gives up on its store or a provider after 5 s, and must have time to say so.
    var leastReplyTimeout: Duration { self == .store || self == .provider ? .seconds(6) : .zero }
}
