public import EdgeMachine
public import EdgeTypes
public import EdgeWire

/// What one node's client listeners accept. Reaching a limit is an answer or a close.
public struct ServerLimits: Sendable {
    /// Client connections of the whole node, RESP and HTTP together.
    public var connections = 100_000
    /// Further connections for back ends, and as many for single critical HTTP requests.
    public var spareConnections: Int { min(mostSpareConnections, connections / 2) }
    var mostSpareConnections = 512
    /// Connections of the admin listener.
    public var adminConnections = 256
    /// Unfinished requests and unread replies of all client connections together.
    public var bufferedBytes = 256 * 1_024 * 1_024
    /// Most bytes that are read from a socket at once.
    public var readBytes = 16 * 1_024
    /// Input that a RESP connection may have decoded in one turn.
    public var respQuantumBytes = 4 * 1_024
    /// The same for HTTP and WebSocket, whose requests cost more and cause longer replies.
    public var httpQuantumBytes = 2 * 1_024
    /// Time that an event loop spends on ticks before it polls its sockets again.
    public var turnsNs: UInt64 = 2_000_000
    /// Time of one poll after which even a read within the quantum waits for its turn.
    public var directNs: UInt64 = 4_000_000
    /// How long a request may wait for its turn before it is shed. By default two fifths of
    /// `requestTimeout`, which leaves the rest for serving it.
    public var maxWaitMs: Int64 {
        get { chosenMaxWaitMs ?? requestTimeout.ms * 2 / 5 }
        set { chosenMaxWaitMs = newValue }
    }
    private var chosenMaxWaitMs: Int64?
    /// Replies ready to leave above which a connection decodes nothing until they are written.
    public var writeBytes = 16 * 1_024
    /// Bytes that the kernel keeps for a client that does not read, beyond those in flight.
    public var unsentKernelBytes = 64 * 1_024
    public var resp = RESPLimits()
    /// Longest RESP command, all its arguments together.
    public var respRequestBytes = 1_024 * 1_024
    /// Longest HTTP body.
    public var bodyBytes = 64 * 1_024
    /// All header fields of an HTTP request together.
    public var headerBytes = 16 * 1_024
    /// Most header fields of an HTTP request.
    public var headerFields = 100
    /// Longest HTTP request target.
    public var targetBytes = 2_048
    /// Requests of one connection that wait for their answers; more stay in its socket.
    public var pipelineDepth = 1_024
    /// Answers that a connection may leave unread before it is closed.
    public var outputBytes = 1_024 * 1_024
    /// Replies waiting for the journal above which nothing more is read from a connection.
    public var outputLowWaterBytes = 256 * 1_024
    /// Requests of one event loop that wait for other event loops; more are told to try again.
    public var forwardsPerLoop = 65_536
    /// Requests of one step. A tick that has read more steps more than once.
    public var requestsPerStep = 1_024
    /// Within this time every request gets a reply, on every listener.
    public var requestTimeout = RequestTimeout()
    /// How long a RESP connection may say nothing. 0: for ever.
    public var respIdleMs: Int64 = 0
    /// How long an HTTP connection may say nothing between requests.
    public var httpIdleMs: Int64 = 75_000
    /// How long the request line and headers of an HTTP request may take to arrive.
    public var headerMs: Int64 = 10_000
    /// How long a request may take to arrive, or unread answers to move.
    public var stallMs: Int64 = 30_000
    /// How long a closing connection's rest is read, so that its last answer arrives.
    public var lingerMs: Int64 = 2_000
    public var respRate = RateLimit.off
    public var httpRate = RateLimit.off
    /// Per user, over all the connections of one event loop.
    public var respUserRate = RateLimit.off
    public var httpUserRate = RateLimit.off
    /// Users whose rate one event loop remembers; more displace the longest quiet.
    public var ratedUsers = 65_536
    /// Length of the kernel's queue of connections not yet accepted.
    public var backlog: Int32 = 4_096
    /// True if a tick's replies are written with one call to io_uring, where the kernel allows it.
    public var usesIOUring = true

    public init() {}
}
