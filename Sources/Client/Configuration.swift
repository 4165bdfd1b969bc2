import NIOCore
import NIOSSL

extension DownpourClient {
    /// The settings of a client. Only `nodes` has no default.
    public struct Configuration: Sendable {
        /// The nodes' RESP addresses, as `host:port` or `[ipv6]:port`. Any node serves any command.
        public var nodes: [String]
        /// An account of `DOWNPOUR_RESP_USERS`.
        public var username: String
        /// The account's password. Without one, the client does not send `AUTH`.
        public var password: String?
        /// Turns TLS on, for example `.makeClientConfiguration()`.
        public var tls: TLSConfiguration?
        /// The name that certificates must have, if it is not the host of the address.
        public var tlsServerName: String?

        /// Asks the cluster for its serving nodes, so that one address is enough.
        public var discovers = false
        /// The region in which this process runs. If it is set, the client asks the cluster for its
        /// serving nodes, and prefers those of that region to all others, also to those in `nodes`.
        public var region: String?
        /// How often the client asks for them, and for the users' nodes, while it is in use.
        public var discoveryInterval = Duration.seconds(5)

        /// The time for all attempts of a call together. A command's own wait is added to it.
        public var timeout = Duration.seconds(10)
        /// The time to connect, including the TLS handshake and `AUTH`.
        public var connectTimeout = Duration.seconds(2)
        /// A connection that owes a reply and sends none for this long counts as broken.
        public var replyTimeout = Duration.seconds(3)
        /// After this long, an idle connection is tested, or closed if it is a spare one.
        public var heartbeatInterval = Duration.seconds(10)
        /// The most attempts of a command; 1 turns retries off.
        public var maxAttempts = Int.max
        /// The delay before the first retry. It doubles each time; up to half of it is left out at random.
        public var firstBackoff = Duration.milliseconds(20)
        /// The longest delay between two attempts.
        public var maxBackoff = Duration.seconds(1)

        /// Connection failures in a row that open a node's circuit breaker.
        public var breakerThreshold = 5
        /// How long a breaker stays open before the client probes the node.
        public var breakerCooldown = Duration.seconds(1)

        /// The connections to each node that calls share.
        public var connectionsPerNode = 2
        /// The most connections to each node for each kind of command that may wait for the store or
        /// a provider. Beyond them, such commands wait for others of their kind.
        public var slowConnectionsPerNode = 32
        /// The most further connections to each node, each for one command that waits for a lock.
        public var waitingConnectionsPerNode = 16
        /// The most commands in progress. A call beyond this limit fails with `overloaded`.
        public var maxPendingCommands = 65_536
        /// The most bytes of the commands in progress.
        public var maxPendingBytes = 64 << 20

        /// The most results in the local cache.
        public var cacheCapacity = 10_000
        /// The default for the oldest result that `cached` returns.
        public var cacheMaxAge = Duration.seconds(1)

        public init(
            nodes: [String], username: String = "default", password: String? = nil,
            tls: TLSConfiguration? = nil
        ) {
            self.nodes = nodes
            self.username = username
            self.password = password
            self.tls = tls
        }

        func validate() throws(DownpourError) {
            let counts = [
                "the number of nodes": nodes.count, "maxAttempts": maxAttempts,
                "breakerThreshold": breakerThreshold, "connectionsPerNode": connectionsPerNode,
                "waitingConnectionsPerNode": waitingConnectionsPerNode,
                "maxPendingCommands": maxPendingCommands, "maxPendingBytes": maxPendingBytes,
                "cacheCapacity": cacheCapacity, "slowConnectionsPerNode": slowConnectionsPerNode,
            ]
            for (name, count) in counts where count < 1 {
                throw DownpourError(.invalidConfiguration, "\(name) is \(count); use at least 1")
            }
            let durations = [
                "timeout": timeout, "connectTimeout": connectTimeout, "replyTimeout": replyTimeout,
                "firstBackoff": firstBackoff, "maxBackoff": maxBackoff,
                "breakerCooldown": breakerCooldown, "discoveryInterval": discoveryInterval,
                "heartbeatInterval": heartbeatInterval,
            ]
            for (name, duration) in durations where duration <= .zero {
                throw DownpourError(.invalidConfiguration, "\(name) must be longer than 0")
            }
        }

        /// The delay after the given number of failures in a row, which is at least 1.
        ///
        /// - Parameter jitter: a random number from 0 to 1.
        func backoff(afterFailures failures: Int, jitter: Double) -> Duration {
            let doubled = firstBackoff.bounded * (1 << min(failures - 1, 30))
            return min(doubled, maxBackoff).bounded * (1 - jitter / 2)
        }
    }
}

extension Duration {
    /// Limited to ten years either way, so that conversions and sums cannot overflow.
    var bounded: Duration { max(min(self, .seconds(315_360_000)), .seconds(-315_360_000)) }
    var timeAmount: TimeAmount { TimeAmount(bounded) }
    /// Rounded up, because the node takes 0 to mean "none" or "for ever".
    var wholeMs: Int64 { roundedUp(toNanoseconds: 1_000_000) }
    var wholeSeconds: Int64 { roundedUp(toNanoseconds: 1_000_000_000) }

    private func roundedUp(toNanoseconds unit: Int64) -> Int64 {
        let (units, rest) = timeAmount.nanoseconds.quotientAndRemainder(dividingBy: unit)
        return units + rest.signum()
    }
}
