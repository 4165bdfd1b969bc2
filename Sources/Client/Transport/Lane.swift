/// What a reply may wait for. A connection's replies keep their order, so each lane has its own
/// connections.
enum Lane: Int, CaseIterable {
    /// Only the cluster's own nodes; `shared` has the grabs and reservations. A node runs only
    /// commands of one kind together on a connection, so each kind has a lane.
    case shared, read, keyed, message, mixed
    /// The store, if the pool, order or trade has left memory.
    case archive
    case store
    case provider
    /// A lock.
    case waiting
    /// An event.
    case events

    /// Half of the `EVENTS` commands that a node runs at a time, so that acknowledgements fit too.
    static let eventConnections = 128

    /// True if a few connections carry any number of jobs.
    var isPipelined: Bool { rawValue <= Lane.mixed.rawValue }
    /// True if the node holds replies back on purpose. Such jobs never share a connection.
    var waits: Bool { self == .waiting || self == .events }

    /// A node gives up on its store or a provider after 5 s, and must have time to say so.
    var leastReplyTimeout: Duration { self == .store || self == .provider ? .seconds(6) : .zero }

    /// The lane of a batch that has commands of both.
    func joined(with other: Lane) -> Lane {
        if self == other { return self }
        let last = rawValue > other.rawValue ? self : other
        return last.isPipelined ? .mixed : last
    }

    func mostConnections(_ configuration: DownpourClient.Configuration) -> Int {
        switch self {
        case .shared, .read, .keyed, .message, .mixed: configuration.connectionsPerNode
        case .archive, .store, .provider: configuration.slowConnectionsPerNode
        case .waiting: configuration.waitingConnectionsPerNode
        case .events: max(Self.eventConnections, configuration.waitingConnectionsPerNode)
        }
    }
}
