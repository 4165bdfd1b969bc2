/// The error in a reply. SDKs retry only those that are temporary.
public struct ReplyError: Error, Hashable, Sendable {
    public var code: UInt32
    public var message: String
    public var isTemporary: Bool

    public init(_ code: UInt32, _ message: String, isTemporary: Bool = false) {
        self.code = code
        self.message = message
        self.isTemporary = isTemporary
    }

    /// The error of an rpc: its code is an HTTP status.
    public static func http(_ status: UInt32, _ message: String) -> ReplyError {
        ReplyError(status, message, isTemporary: status == 429 || status == 503 || status == 504)
    }

    public static func unavailable(_ message: String) -> ReplyError {
        ReplyError(100, message, isTemporary: true)
    }

    public static let unknownChannel = ReplyError(
        102, "unknown channel: use room:ID, where ID is 1 to 64 of A-Z a-z 0-9 . _ : -")
    public static func notAllowed(_ message: String) -> ReplyError { ReplyError(103, message) }
    public static let unknownCommand = ReplyError(104, "this server does not have that command")
    public static let alreadySubscribed = ReplyError(105, "already subscribed to this channel")
    public static func overLimit(_ message: String) -> ReplyError { ReplyError(106, message) }
    public static func badRequest(_ message: String) -> ReplyError { ReplyError(107, message) }
    public static let tokenExpired = ReplyError(109, "token expired")
    public static func tooFast(_ message: String) -> ReplyError {
        ReplyError(111, message, isTemporary: true)
    }
    public static let unrecoverablePosition = ReplyError(
        112, "the room has another epoch; ask for its history without a position")
    public static let unrecoveredSubscription = ReplyError(
        112, "the room no longer has the events after this position; load the state again")
    public static let bannedWord = ReplyError(1001, "the text contains a banned word")
    public static let refused = ReplyError(1003, "the message did not pass the review")
    public static func muted(untilMs: Int64) -> ReplyError {
        ReplyError(1002, "you are muted in this room until \(untilMs)")
    }
}

/// Why the server ends a subscription. SDKs subscribe again after codes from 2500.
public enum UnsubscribeCode: UInt32, Sendable {
    case kicked = 2000
    case positionLost = 2500

    var reason: String {
        switch self {
        case .kicked: "removed from the room"
        case .positionLost: "position lost"
        }
    }
}

/// Why the server closes a connection. SDKs do not reconnect after codes from 3500 to 3999.
public enum CloseCode: UInt16, Sendable {
    case shutdown = 3001
    case tokenExpired = 3005
    case slow = 3008
    case noPong = 3012
    case tooManyRequests = 3013
    case badToken = 3500
    case badRequest = 3501
    case stale = 3502
    case disconnected = 3503
    case connectionLimit = 3504

    public var reason: String {
        switch self {
        case .shutdown: "shutdown"
        case .tokenExpired: "connection expired"
        case .slow: "slow"
        case .noPong: "no pong"
        case .tooManyRequests: "too many requests"
        case .badToken: "invalid token"
        case .badRequest: "bad request"
        case .stale: "no connect command in time"
        case .disconnected: "force disconnect"
        case .connectionLimit: "connection limit"
        }
    }
}
