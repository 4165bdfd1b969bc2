import EdgeMachine
public import EdgeTypes
import EdgeWire

/// The pause that an open pool gets because a node has started on a backup, or on a copy of its
/// directory. The pool may have granted units since, which are free again.
///
/// It is a `PAUSE` with a reserved request id, and lies over any other pause. A `RESUME` with that id
/// ends only this one, and a `RESUME` that names the pool ends all. The end of a show's pause does not,
/// because no one has judged the pool then. The home keeps the state among the pool's operator
/// requests, where the latest value counts.
public enum RestorePause {
    static let requestHash: UInt64 = 0x9e37_7265_7374_6f72

    enum State: Int64 {
        /// The pool is paused for no other reason.
        case alone
        case ended
        /// Staff or a show have paused the pool too.
        case shared
    }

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

    struct Effect {
        let isPaused: Bool
        /// The state to store; nil if it stays.
        var state: State?
    }

    /// What a `PAUSE` or a `RESUME` does.
    ///
    /// - Parameter isCopy: true until `recover` has settled the node's data directory.
    static func effect(of request: Request, _ home: Treasury, isCopy: Bool) throws(CommandError)
        -> Effect
    {
        let stored = home.operatorRequests.last { $0.hash == requestHash }
        let state = stored.flatMap { State(rawValue: $0.value) } ?? .ended
        let (isOwn, wasPaused) = (request.requestHash == requestHash, home.control.paused)
        // A pool with its most changes can store no more, so only staff resume it.
        let hasPlace = home.operatorRequests.count < Limits.operatorRequestsPerPool
        func effect(isPaused: Bool, _ next: State) -> Effect {
            Effect(isPaused: isPaused, state: hasPlace && next != state ? next : nil)
        }
        if request.operation == .poolPause {
            guard isOwn else { return effect(isPaused: true, state == .ended ? .ended : .shared) }
            return effect(isPaused: true, !wasPaused ? .alone : state == .ended ? .shared : state)
        }
        if isOwn { return effect(isPaused: wasPaused && !(state == .alone && hasPlace), .ended) }
        if wasPaused, !home.control.closing {
            let name = home.definition.name
            if isCopy { throw CommandError(text: PoolTexts.heldByCopy(name)) }
            if request.isForShow, state != .ended {
                throw CommandError(text: PoolTexts.heldByRestore(name))
            }
        }
        return effect(isPaused: false, .ended)
    }
}

extension Request {
    /// For a RESUME: true if a show's pause ends, and no one has named the pool. It is stored in `user`.
    public var isForShow: Bool {
        get { user == 1 }
        set { user = newValue ? 1 : 0 }
    }
}
