public import EdgeMachine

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
    /// The critical HTTP requests and messages of viewers, and input whose class is not known yet.
    case phones
    /// HTTP and WebSocket connections that have more input after their turn.
    case phonePipelines
    /// The later steps of connections that the node has begun to admit.
    case joins
    /// The first step of a phone's connection: its dial or ClientHello, or its upgrade without TLS.
    case handshakes
    /// The HTTP requests and viewers' messages of the two lower classes.
    case phonesNormal, phonesLow

    /// The lane for a phone's request of this class.
    public init(ofPhones importance: Importance) {
        switch importance {
        case .critical: self = .phones
        case .normal: self = .phonesNormal
        case .low: self = .phonesLow
        }
    }

    /// The highest class that waits in this lane.
    public var importance: Importance {
        switch self {
        case .backEnds, .backEndPipelines, .callbacks, .phones, .phonePipelines: .critical
        case .joins, .handshakes, .phonesNormal: .normal
        case .phonesLow: .low
        }
    }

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
        case .phonesNormal: "phones_normal"
        case .phonesLow: "phones_low"
        }
    }

    /// True if an overdue turn keeps its place, because its input may hold more than is rejected.
    var isShedInPlace: Bool { self == .backEnds || self == .phonePipelines }

    var weight: UInt64 {
        switch self {
        case .backEnds: 64
        case .backEndPipelines: 32
        // Anyone can send what looks like a notification, so a flood of them gets only half.
        case .callbacks, .phones: 16
        // More than `handshakes`, so that what was begun is finished first.
        case .joins: 8
        case .phonePipelines, .handshakes, .phonesNormal: 4
        // Most of the cost of chat and reads comes after their turns, and is not charged.
        case .phonesLow: 1
        }
    }
}
