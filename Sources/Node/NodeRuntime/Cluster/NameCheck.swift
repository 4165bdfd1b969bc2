import EdgeBus
import EdgeServer
import EdgeTypes

/// Another process bears a node's name. It may be about to end.
public struct NameTaken: Error, CustomStringConvertible {
    var name: String
    var place: String

    public var description: String {
        "another process is already running as node \(name): it answers at \(place). Stop it first, or give this node a "
            + "name of its own"
    }
}

/// One name, one process: before a node takes part in anything, it asks whoever answers where its name
/// is said to live. Two processes under one name would grant the same units.
///
/// What this cannot see, because the other one cannot be reached now, gossip finds out later.
enum NameCheck {
    /// Takes `BusConnectionLimits.connectMs` where nobody answers, and no time where the machine says so.
    ///
    /// - Throws: `NameTaken`.
    static func run(_ options: NodeOptions, at place: ClusterNode) async throws {
        guard let plan = options.cluster, let keys = options.clusterKeys, place.bus > 0 else {
            return
        }
        let hello = try await BusProbe.hello(host: place.host, port: place.bus, keys: keys)
        if hello?.cluster == Text64(plan.name), hello?.name == Text64(place.name) {
            throw NameTaken(name: place.name, place: "\(place.host):\(place.bus)")
        }
    }
}
