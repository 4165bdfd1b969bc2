/// One client's place in an `AdmissionQueue`.
public struct Turn: Hashable, Sendable {
    /// The caller's own name for the client.
    public let client: UInt64
    public let lane: Lane
    public let queuedNs: UInt64
    /// Set if the client is to be rejected, without any expensive work.
    public internal(set) var shedCause: ShedCause?
}

/// Why a client is rejected.
public enum ShedCause: Int, CaseIterable, Sendable {
    /// The queue in front of it could not have been served in time.
    case queueFull
    /// It has waited for as long as a client may.
    case overdue
    /// The overload has lasted, so that phones wait only briefly.
    case standingQueue

    /// As metrics and logs spell it.
    public var name: String {
        switch self {
        case .queueFull: "queue_full"
        case .overdue: "overdue"
        case .standingQueue: "standing_queue"
        }
    }
}

/// Turns in the order of their arrival, and the time that they have been given.
struct TurnLine {
    private var turns: [Turn] = []
    private var head = 0
    /// Grows with the time that the line has used, divided by its weight. The lowest goes next.
    var usedNs: UInt64 = 0
    /// A moving average of the cost of one turn.
    private(set) var meanCostNs: UInt64 = 0
    /// Since when the oldest turn has waited for longer than a standing queue allows.
    var longSinceNs: UInt64?
    /// In a line of rejections: the work that was turned away, less the time that has passed since.
    var backlog: (ns: UInt64, atNs: UInt64) = (0, 0)

    func backlogNs(nowNs: UInt64) -> UInt64 {
        backlog.ns - min(backlog.ns, nowNs - min(nowNs, backlog.atNs))
    }

    var count: Int { turns.count - head }
    var isEmpty: Bool { turns.count == head }

    /// How long the oldest turn has waited; 0 if there is none.
    func waitNs(nowNs: UInt64) -> UInt64 {
        isEmpty ? 0 : nowNs - min(nowNs, turns[head].queuedNs)
    }

    mutating func append(_ turn: Turn) { turns.append(turn) }

    /// Amortised O(1).
    mutating func removeOldest() -> Turn {
        precondition(!isEmpty)
        defer { compact() }
        head += 1
        return turns[head - 1]
    }

    mutating func removeNewest() -> Turn {
        precondition(!isEmpty)
        defer { compact() }
        return turns.removeLast()
    }

    mutating func charge(_ costNs: UInt64, weight: UInt64) {
        usedNs += 2 * costNs / weight
        // It starts from 0 and moves slowly, so one turn during which the thread was not running
        // does not make a burst look hopeless.
        meanCostNs = meanCostNs - meanCostNs / 256 + min(costNs, 8 * meanCostNs + 1_000_000) / 256
    }

    private mutating func compact() {
        guard head * 2 >= turns.count else { return }
        if isEmpty, turns.capacity > 4_096 { turns = [] } else { turns.removeFirst(head) }
        head = 0
    }
}
