public import EdgeTypes

/// The pause that a pool gets because a node has started on a backup, or on a copy of its directory.
///
/// It is a `PAUSE` with a reserved request id, and a `RESUME` with that id ends only this pause. Any
/// other `PAUSE` or `RESUME` makes the pool its caller's again. The home keeps that among the pool's
/// operator requests, where the latest value counts.
public enum RestorePause {
    static let requestHash: UInt64 = 0x9e37_7265_7374_6f72
    private static let (begun, ended): (Int64, Int64) = (0, 1)

    /// The request for the pool's home, still without its ticket.
    public static func request(_ operation: Operation, _ pool: PoolKey, _ family: PoolFamily)
        -> (request: Request, payload: Payload)
    {
        precondition(operation == .poolPause || operation == .poolResume)
        let request = Request(
            ticket: Ticket(core: 0, generation: 0, connection: 0, position: 0),
            operation: operation, family: family, pool: pool, requestHash: requestHash)
        return (request, .actor("restore"))
    }

    enum Effect {
        case ignored
        case plain
        /// The change stores this value under the reserved id.
        case marked(Int64)
    }

    /// What a `PAUSE` or a `RESUME` does.
    static func effect(of request: Request, _ home: Treasury) -> Effect {
        // A pool with its most changes can store no more, so only staff resume it.
        let hasPlace = home.operatorRequests.count < Limits.operatorRequestsPerPool
        let stands =
            hasPlace && home.operatorRequests.last { $0.hash == requestHash }?.value == begun
        guard request.requestHash == requestHash else { return stands ? .marked(ended) : .plain }
        guard request.operation == .poolPause else { return stands ? .marked(ended) : .ignored }
        return home.control.paused ? .ignored : hasPlace ? .marked(begun) : .plain
    }
}
