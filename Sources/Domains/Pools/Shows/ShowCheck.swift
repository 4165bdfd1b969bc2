import EdgeMemory
public import EdgeTypes

/// A `RESUME` on its way back to the listener, with the shows that have paused its pool.
///
/// The listener asks their rooms, and sends it again if none of the shows is still paused.
public struct ShowCheck: Sendable {
    private static let marker = Value.text("paused-by-shows")

    public let pool: Text64
    public let rooms: [Text64]
    private let family: PoolFamily
    private let actor: Text64
    private let sequence: Int64
    private let isForShow: Bool

    /// Nil if no show has paused the pool, or the request has been checked since the last one did.
    init?(_ request: Request, actor: Text64, _ home: Treasury) {
        precondition(request.operation == .poolResume)
        (pool, family) = (home.definition.name, home.definition.kind.family)
        (rooms, self.actor) = (home.shows.rooms, actor)
        isForShow = request.isForShow
        sequence = Int64(bitPattern: home.shows.sequence)
        guard !rooms.isEmpty, request.quantity != sequence else { return nil }
    }

    var value: Value {
        .array([
            Self.marker, .text(pool.description), .text(PausingShows.text(of: rooms)),
            .integer(Int64(family.rawValue)), .text(actor.description), .integer(sequence),
            .boolean(isForShow),
        ])
    }

    /// Nil if the body of the reply is something else.
    public init?(_ value: Value) {
        guard case .array(let items) = value, items.count == 7, items[0] == Self.marker,
            case .text(let name) = items[1], let pool = Text64(name.utf8),
            case .text(let rooms) = items[2], case .text(let actor) = items[4],
            case .integer(let sequence) = items[5]
        else { return nil }
        (self.pool, self.rooms, self.sequence) = (pool, PausingShows.rooms(in: rooms), sequence)
        family = items[3] == .integer(Int64(PoolFamily.rain.rawValue)) ? .rain : .stock
        self.actor = Text64(actor.utf8) ?? Text64()
        isForShow = items[6] == .boolean(true)
    }

    /// The request to send again. Its `quantity` says which pauses were checked.
    public func passed(_ ticket: Ticket) -> (request: Request, payload: Payload) {
        var request = Request(
            ticket: ticket, operation: .poolResume, family: family, pool: .of(family, pool),
            quantity: sequence)
        request.isForShow = isForShow
        return (request, .actor(actor))
    }
}
