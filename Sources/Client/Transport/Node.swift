import NIOCore

/// One configured or discovered address, with its connections and its circuit breaker.
final class Node {
    let address: String
    let host: String
    let port: Int
    var breaker: CircuitBreaker
    /// Open connections, and those that are still connecting.
    var connections: [Connection] = [] {
        didSet { byLane = Lane.allCases.map { lane in connections.filter { $0.lane == lane } } }
    }
    /// Kept apart, so that a grab costs no more while slow calls have many connections.
    private var byLane = Lane.allCases.map { _ in [Connection]() }
    /// After a failure, no connection is opened before this time.
    var reconnectAt = NIODeadline.distantPast
    /// True if the cluster lists it as serving in the client's region.
    var isNear = false
    /// True if it was discovered, and is no longer listed as serving.
    var isUnlisted = false
    /// Its reply to the latest handshake, if that was an error.
    var rejection: DownpourError?
    var failedAt = NIODeadline.distantPast
    /// The address of its name at which a connection failed last.
    var failedAddress: SocketAddress?

    init(_ address: String, breakerThreshold: Int) throws(DownpourError) {
        let colon = address.lastIndex(of: ":") ?? address.endIndex
        var host = address[..<colon]
        let isBracketed = host.hasPrefix("[") && host.hasSuffix("]")
        if isBracketed { host = host.dropFirst().dropLast() }
        guard let port = UInt16(address[colon...].dropFirst()), port > 0, !host.isEmpty,
            isBracketed || !host.contains(where: { $0 == ":" })
        else {
            throw DownpourError(
                .invalidConfiguration,
                "the address '\(address)' is not host:port, such as 127.0.0.1:7601 or [::1]:7601")
        }
        self.address = address
        self.host = String(host)
        self.port = Int(port)
        breaker = CircuitBreaker(threshold: breakerThreshold)
    }

    var isAvailable: Bool { breaker.state == .closed && !isUnlisted }

    var rejectsAccount: Bool { rejection?.rejectsAccount ?? false }

    /// False if it has just failed, or is slow to accept a connection.
    func isPrompt(now: NIODeadline) -> Bool {
        reconnectAt <= now
            && !connections.contains {
                $0.state == .connecting && now - $0.progressAt > .milliseconds(250)
            }
    }

    func connections(of lane: Lane) -> [Connection] { byLane[lane.rawValue] }

    /// What a lane can use while the node rejects new connections: its own, or else other lanes'.
    func fallbacks(for lane: Lane) -> [Connection] {
        let ready = connections.filter { $0.state == .ready && $0.lane?.waits != true }
        let own = ready.filter { $0.lane == lane }
        return lane.waits || !own.isEmpty ? own : ready
    }

    /// True if it is closed when idle. Each lane keeps one, since the node may accept no other.
    func isSpare(_ connection: Connection) -> Bool {
        guard let lane = connection.lane, !lane.isPipelined, !lane.waits else { return false }
        return connections(of: lane).first { $0.state == .ready } !== connection
    }

    func count(of lane: Lane) -> Int { connections(of: lane).count }
}
