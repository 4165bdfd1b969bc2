import EdgeTypes
import EdgeWire

extension CoreAnswer {
    public static let storeIsDown = CoreAnswer.error(
        .tryAgain, "the store is down, busy or behind, or this node has none; try again")

    public init(_ reply: Reply, _ body: Value?) {
        switch reply.shape {
        case .grab:
            self = .grab(
                reply.outcome, fen: reply.fen, packet: reply.packet < 0 ? nil : reply.packet,
                timeMs: reply.timeMs)
        case .reserve:
            self = .reserve(
                reply.outcome, reply.order.rawValue == 0 ? nil : reply.order,
                timeMs: reply.timeMs)
        case .outcome: self = .outcome(reply.outcome)
        case .ok: self = .ok
        case .error:
            var text = ""
            if case .text(let detail) = body { text = detail }
            self = .error(reply.error, text)
        case .body: self = .body(body ?? .null)
        case .archived: self = .error(.tryAgain, RESPEncoder.archivedDetail)
        }
    }
}
