import EdgeTypes

/// The reply to a grab whose packet has a named prize. It travels as a body, in RESP's form.
public struct PrizeReply: Sendable {
    public private(set) var reply: Reply
    public let prize: String

    init(_ reply: Reply, prize: String) {
        self.reply = reply
        self.prize = prize
    }

    var value: Value {
        .array([
            .text(reply.outcome == .repeat ? "repeat" : "granted"), .integer(reply.fen),
            .integer(reply.packet), .integer(reply.timeMs), .text(prize),
        ])
    }

    /// Nil if the body is something else.
    public init?(_ body: Value?, _ ticket: Ticket) {
        guard case .array(let items)? = body, items.count == 5, case .text(let outcome) = items[0],
            outcome == "granted" || outcome == "repeat", case .integer(let fen) = items[1],
            case .integer(let packet) = items[2], case .integer(let timeMs) = items[3],
            case .text(let prize) = items[4]
        else { return nil }
        self.prize = prize
        reply = Reply(
            ticket: ticket, shape: .grab, outcome: outcome == "repeat" ? .repeat : .granted,
            fen: fen, packet: packet, timeMs: timeMs)
        reply.markAsNews()
    }
}

extension Reply {
    /// True for a grab's `repeat` that may be the first reply to show the win, as after a draw.
    ///
    /// It travels in `order`, which the reply to a grab has no use for.
    public var mayBeNews: Bool { shape == .grab && order.rawValue == 1 }

    mutating func markAsNews() { order = OrderID(rawValue: 1) }
}
