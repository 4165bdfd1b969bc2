/// A kind of client work that waits for an event loop's time.
///
/// Lanes that have work share the loop by their weights. A lane with a large weight is served almost
/// at once, and yet a flood in it cannot stop the others.
public enum Lane: Int, CaseIterable, Sendable {
    /// RESP connections.
    case backEnds
    /// RESP connections that have more input after their turn.
    case backEndPipelines
    /// Payment providers' notifications, health checks, and the TLS handshakes of back ends.
    case callbacks
    /// HTTP requests, and the messages of connected viewers.
    case phones
    /// HTTP and WebSocket connections that have more input after their turn.
    case phonePipelines
    /// The later steps of connections that the node has begun to admit.
    case joins
    /// The first step of a phone's connection: its dial or ClientHello, or its upgrade without TLS.
    case handshakes

    /// As metrics and logs spell it.
    public var name: String {
        switch self {
        case .backEnds: "back_ends"
        case .backEndPipelines: "back_end_pipelines"
        case .callbacks: "callbacks"
        case .phones: "phones"
        case .phonePipelines: "phone_pipelines"
        case .joins: "joins"
        case .handshakes: "handshakes"
        }
    }

    /// True if an overdue turn keeps its place, because its input may hold more than is rejected.
    var isShedInPlace: Bool { self == .backEnds || self == .phonePipelines }

    var weight: UInt64 {
        switch self {
        case .backEnds: 32
        case .backEndPipelines: 16
        // Anyone can send what looks like a notification, so a flood of them gets only half.
        case .callbacks, .phones: 8
        // More than `handshakes`, so that what was begun is finished first.
        case .joins: 4
        case .phonePipelines, .handshakes: 2
        }
    }
}
