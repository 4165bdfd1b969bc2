/// The state of a node's circuit breaker.
public enum BreakerState: Sendable {
    /// The node gets commands.
    case closed
    /// The node has failed repeatedly and gets nothing.
    case open
    /// One probe is under way. The node gets no commands until the probe succeeds.
    case halfOpen
}

/// Decides whether a node gets commands. Its owner keeps the time and sends the probe.
struct CircuitBreaker {
    private let threshold: Int
    private(set) var state = BreakerState.closed
    /// Failures since the node last replied to a command or a probe.
    private(set) var failures = 0

    init(threshold: Int) { self.threshold = threshold }

    mutating func commandReplied() {
        if state == .closed { failures = 0 }
    }

    /// - Returns: true if the breaker has opened, so that the cooldown starts.
    mutating func connectionFailed() -> Bool {
        guard state == .closed else { return false }
        failures += 1
        if failures >= threshold { state = .open }
        return state == .open
    }

    mutating func cooldownEnded() {
        precondition(state == .open)
        state = .halfOpen
    }

    mutating func probeEnded(succeeded: Bool) {
        precondition(state == .halfOpen)
        state = succeeded ? .closed : .open
        if succeeded { failures = 0 }
    }
}
