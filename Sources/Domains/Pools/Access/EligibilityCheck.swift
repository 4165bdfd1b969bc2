import EdgeTypes

/// A user's grab or reserve on its way back to the listener, with what its pool requires.
///
/// Only the listener knows the user's tags and subscriptions, and it may not know the pool. So the
/// first core that knows a restricted pool returns the request, and the listener sends it again with
/// `Request.mayWin`. Requests for other pools carry nothing extra.
public struct EligibilityCheck: Sendable {
    private static let marker = Value.text("eligibility")

    private var needed: Eligibility
    private var request: Request
    private let user: UserText?
    private var trace: TraceContext?
    private var options: ReserveOptions?

    init(_ needed: Eligibility, _ request: Request, _ payload: Payload?) {
        self.needed = needed
        self.request = request
        (user, trace, options) = (payload?.userText, payload?.trace, payload?.options)
    }

    var value: Value {
        var words: [UInt64] = [
            UInt64(request.family.rawValue), request.pool.rawValue, request.user,
            UInt64(request.region),
            UInt64(bitPattern: request.quantity), request.order.rawValue, request.requestHash,
        ]
        if let trace {
            words += [trace.traceHigh, trace.traceLow, trace.parent, UInt64(trace.flags)]
        }
        let head: [Value] = [
            Self.marker, .text(needed.tag), .text(needed.room), .text(user?.description ?? ""),
        ]
        var tail: [Value] = needed.excludedTag.isEmpty ? [] : [.text(needed.excludedTag)]
        if let options {
            let price = options.priceFen.map { [Value.integer($0)] } ?? []
            tail.append(.array([.text(options.note?.text ?? "")] + price))
        }
        return .array(head + words.map { Value.integer(Int64(bitPattern: $0)) } + tail)
    }

    /// Nil if the body of the reply is something else.
    public init?(_ value: Value, _ ticket: Ticket) {
        guard case .array(var items) = value, items.count >= 11, items[0] == Self.marker,
            case .text(let tag) = items[1], case .text(let room) = items[2],
            case .text(let name) = items[3]
        else { return nil }
        if items.count > 11, case .array(let last)? = items.last, case .text(let text)? = last.first
        {
            let priceFen: Fen? = if case .integer(let fen)? = last.last { fen } else { nil }
            options = ReserveOptions(note: OrderNote(text.utf8), priceFen: priceFen)
            items.removeLast()
        }
        func word(_ index: Int) -> UInt64 {
            if case .integer(let number) = items[4 + index] {
                UInt64(bitPattern: number)
            } else {
                0
            }
        }
        let isRain = word(0) == PoolFamily.rain.rawValue
        needed = Eligibility(tag: tag, room: room)
        if case .text(let excluded)? = items.last { needed.excludedTag = excluded }
        user = UserText(name)
        request = Request(
            ticket: ticket, operation: isRain ? .grab : .reserve, family: isRain ? .rain : .stock,
            pool: PoolKey(rawValue: word(1)), user: word(2),
            region: UInt32(truncatingIfNeeded: word(3)),
            quantity: Int64(bitPattern: word(4)), order: OrderID(rawValue: word(5)),
            requestHash: word(6), ownOnly: true)
        guard items.count >= 15, !isRain else { return }
        trace = TraceContext(
            traceHigh: word(7), traceLow: word(8), parent: word(9),
            flags: UInt8(truncatingIfNeeded: word(10)))
    }

    /// The room whose subscribers may win; empty if the pool requires none.
    public var room: String { needed.room }

    /// The request to send again.
    public func decide(hasTag: (String) -> Bool, isSubscribed: (String) -> Bool) -> (
        request: Request, payload: Payload?
    ) {
        var request = request
        request.judge(by: needed, hasTag: hasTag)
        if !needed.room.isEmpty, !isSubscribed(needed.room) { request.mayWin = false }
        if let options { return (request, .options(options, user, trace)) }
        if let user { return (request, .user(user, trace)) }
        return (request, trace.map(Payload.trace))
    }
}
