import Synchronization

/// The limit against which a client's connection counts.
///
/// The spare places are beyond `ServerLimits.connections`, so that viewers who fill a node do not
/// shut out back ends, providers and buyers.
enum ConnectionPlace {
    case regular
    case spareForBackEnd
    /// For one critical HTTP request. The node then closes the connection.
    case spareForRequest
}

extension ServerShared {
    /// Finds a place for a new connection, which `leave` frees; nil if there is none.
    func enter(orSpare spare: ConnectionPlace? = nil) -> ConnectionPlace? {
        if take(.regular) { return .regular }
        let place = spare.flatMap { take($0) ? $0 : nil }
        if place != .spareForBackEnd {
            rejectedClients.wrappingAdd(1, ordering: .relaxed)
            logRejection(listener: "client", limit: settings.limits.connections)
        }
        return place
    }

    func leave(_ place: ConnectionPlace) { _ = add(-1, to: place) }

    /// The spare places that are taken.
    package var spareConnections: [(listener: String, count: Int)] {
        [
            ("resp", spareBackEnds.load(ordering: .relaxed)),
            ("http", spareRequests.load(ordering: .relaxed)),
        ]
    }

    private func take(_ place: ConnectionPlace) -> Bool {
        let limit =
            place == .regular ? settings.limits.connections : settings.limits.spareConnections
        if add(1, to: place) <= limit { return true }
        leave(place)
        return false
    }

    private func add(_ change: Int, to place: ConnectionPlace) -> Int {
        switch place {
        case .regular: connections.wrappingAdd(change, ordering: .relaxed).newValue
        case .spareForBackEnd: spareBackEnds.wrappingAdd(change, ordering: .relaxed).newValue
        case .spareForRequest: spareRequests.wrappingAdd(change, ordering: .relaxed).newValue
        }
    }
}
