/// A core's reply to a caller that has no connection, once that reply is durable.
public enum CoreAnswer: Hashable, Sendable {
    case grab(Outcome, fen: Fen, packet: Int64?, timeMs: UnixMs)
    case reserve(Outcome, OrderID?, timeMs: UnixMs)
    case outcome(Outcome)
    case ok
    case error(ErrorCode, String)
    case body(Value)

    /// The same reply for a request that changes nothing, whose outcome is never in doubt.
    public var ofRead: CoreAnswer {
        if case .error(.unknown, let text) = self { .error(.tryAgain, text) } else { self }
    }
}
