import Glibc
import Logging
import NIOCore

/// Divides the process's file descriptors, so that connections cannot take those that the journal,
/// the bus and the stores need.
package struct DescriptorBudget {
    /// Sockets beyond a listener's limit that may be open while they are being rejected.
    package static let rejectedSockets = 32
    /// Connections that a listener accepts before its limit is checked again.
    static let acceptsAtOnce = 16

    let descriptors: Int
    /// For everything but client and admin connections.
    let reserved: Int
    let admin: Int
    let clients: Int
    /// See `ServerLimits.spareConnections`.
    let spare: Int

    /// - Parameters:
    ///   - nodes: of the cluster; 0 for a node on its own.
    ///   - wanted: the limits as they are configured.
    init(descriptors: Int, cores: Int, nodes: Int, loopPorts: Int = 0, wanted: ServerLimits) {
        self.descriptors = descriptors
        // Files, stores and their readers; each event loop's selector and journal files; the admin
        // listener's event loops; sockets that are being rejected.
        let own = 128 + 12 * cores + loopPorts + 3 * System.coreCount
        let rejected = 2 * Self.rejectedSockets + (2 + loopPorts) * Self.acceptsAtOnce
        // Links in both directions, unfinished handshakes and gossip streams.
        let bus = nodes == 0 ? 0 : 128 + nodes * (2 * cores + 6)
        spare = min(wanted.spareConnections, descriptors / 128)
        // The last share is for nodes that join later.
        reserved = own + rejected + bus + 2 * spare + descriptors / 32
        let free = descriptors - reserved
        admin = min(wanted.adminConnections, max(8, free / 8))
        clients = min(wanted.connections, max(16, free - admin))
    }

    /// Raises the process's limit as far as it may, and lowers the connection limits to fit it.
    package static func fit(
        _ limits: inout ServerLimits, cores: Int, nodes: Int, loopPorts: Int = 0, log: Logger
    ) {
        let budget = DescriptorBudget(
            descriptors: raiseLimit(), cores: cores, nodes: nodes, loopPorts: loopPorts,
            wanted: limits)
        if budget.clients < limits.connections {
            log.log(
                level: budget.clients < 1_000 ? .warning : .info,
                "the open file limit (ulimit -n) allows fewer clients than --max-connections",
                metadata: [
                    "descriptors": "\(budget.descriptors)", "reserved": "\(budget.reserved)",
                    "clients": "\(budget.clients)", "admin": "\(budget.admin)",
                ])
        }
        limits.connections = budget.clients
        limits.mostSpareConnections = budget.spare
        limits.adminConnections = budget.admin
    }

    /// - Returns: the limit that holds afterwards.
    private static func raiseLimit() -> Int {
        let resource = __rlimit_resource_t(RLIMIT_NOFILE.rawValue)
        var limit = rlimit()
        guard getrlimit(resource, &limit) == 0 else { return 1_024 }
        var raised = rlimit(rlim_cur: limit.rlim_max, rlim_max: limit.rlim_max)
        if setrlimit(resource, &raised) == 0 { limit = raised }
        return Int(min(limit.rlim_cur, 1 << 30))
    }
}
