/// A word of a reply, such as an outcome, a state or an error code.
///
/// It is not an enum, because a later node may send a word that this library does not know. A
/// `switch` over it needs a `default`.
public struct Word<Vocabulary>: RawRepresentable, Hashable, Sendable, CustomStringConvertible {
    public let rawValue: String

    public init(rawValue: String) { self.rawValue = rawValue }
    init(_ rawValue: String) { self.rawValue = rawValue }

    public var description: String { rawValue }
}

/// The failure of a call. `soldout`, `insufficient` and the like are outcomes, not errors.
public struct DownpourError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The node's codes are in upper case, and the client's own in lower case.
    public typealias Code = Word<DownpourError>

    public let code: Code
    /// An explanation for people. Its wording may change.
    public let message: String
    /// True if an attempt may have taken effect. Send the same command again to find out.
    public internal(set) var mayHaveApplied = false
    /// The command's request id, also if the client made it.
    public internal(set) var requestID: String?

    public init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }

    /// Reads the text of an error reply, whose first word is the code.
    init(line: String) {
        let code = line.prefix { $0 != " " }
        self.init(Code(String(code)), String(line.dropFirst(code.count + 1)))
    }

    /// The wait that the node asks for: in a `throttled` error, or in the `tryAgain` error of an
    /// overloaded node. Do not send the command again earlier.
    public var retryAfter: Duration? {
        guard code == .throttled || code == .tryAgain else { return nil }
        let words = message.split(separator: " ")
        if code == .throttled, let ms = words.first.flatMap({ UInt32($0) }) {
            return .milliseconds(ms)
        }
        let end = Array(words.suffix(3))
        guard end.count == 3, end[0] == "wait", end[2] == "ms" else { return nil }
        return UInt32(end[1]).map { .milliseconds($0) }
    }

    public var description: String {
        "\(code): \(message)" + (mayHaveApplied ? " (the command may have been applied)" : "")
    }

    /// True if the same call may succeed later, without an operator's help.
    var isTemporary: Bool {
        [.tryAgain, .unknown, .throttled, .timedOut, .connectionLost, .circuitOpen, .overloaded]
            .contains(code)
    }

    /// True for a reply to the handshake which says that the node has other accounts, or none.
    var rejectsAccount: Bool {
        code == .wrongPassword || code == .noAuth || (code == .syntax && message.hasPrefix("AUTH"))
    }

    static let cancellation = DownpourError(.cancelled, "the task was cancelled")
    static let clientClosed = DownpourError(.closed, "the client is closed")
}

extension Word<DownpourError> {
    public static let noRain = Self("NORAIN")
    public static let noStock = Self("NOSTOCK")
    public static let noOrder = Self("NOORDER")
    public static let exists = Self("EXISTS")
    public static let badArgument = Self("BADARG")
    public static let mismatch = Self("MISMATCH")
    /// A transfer or hold with this request id took effect long ago, so nothing was moved now.
    public static let used = Self("USED")
    public static let insufficient = Self("INSUFFICIENT")
    public static let noPermission = Self("NOPERM")
    public static let noAuth = Self("NOAUTH")
    public static let wrongPassword = Self("WRONGPASS")
    public static let tryAgain = Self("TRYAGAIN")
    public static let unknown = Self("UNKNOWN")
    public static let throttled = Self("THROTTLED")
    public static let full = Self("FULL")
    /// An unknown command, or wrong syntax.
    public static let syntax = Self("ERR")

    /// The call's time ran out.
    public static let timedOut = Self("timed-out")
    /// The connection broke before the reply came.
    public static let connectionLost = Self("connection-lost")
    /// The circuit breaker of every node is open, so nothing was sent.
    public static let circuitOpen = Self("circuit-open")
    /// The client has too many commands in progress, so nothing was sent.
    public static let overloaded = Self("overloaded")
    public static let cancelled = Self("cancelled")
    public static let closed = Self("closed")
    /// The reply does not have the form that the command promises.
    public static let unexpectedReply = Self("unexpected-reply")
    /// The raw command would change the state of a shared connection.
    public static let unsupported = Self("unsupported")
    public static let invalidConfiguration = Self("invalid-configuration")
}
