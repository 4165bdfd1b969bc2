/// How often a provider lets one merchant start a kind of trade.
struct CallLimit: Sendable {
    let callsPerSecond: Int
    let failuresPerSecond: Int
}

/// Keeps one node within its share of a `CallLimit`.
///
/// A call that is under way counts as a failure until it ends. While none fails, each recent success
/// allows one more at a time, so only the calls under way when failures begin can exceed the limit.
struct CallPacer {
    private let mostCalls: Int
    private let mostFailures: Int
    /// Longer than a second if there are more nodes than allowed failures.
    private let windowMs: Int64
    private var running = 0
    private var ended: [(atMs: Int64, hasFailed: Bool)] = []

    init(_ limit: CallLimit, nodes: Int) {
        precondition(nodes > 0)
        let seconds = (nodes + limit.failuresPerSecond - 1) / limit.failuresPerSecond
        windowMs = Int64(seconds) * 1_000
        mostCalls = limit.callsPerSecond * seconds / nodes
        mostFailures = limit.failuresPerSecond * seconds / nodes
        precondition((1...mostCalls).contains(mostFailures))
    }

    /// True if a call may start now. The caller must then call `end`.
    mutating func begin(nowMs: Int64) -> Bool {
        ended.removeAll { [windowMs] in nowMs - $0.atMs > windowMs }
        let failures = ended.count { $0.hasFailed }
        let mostRunning = failures > 0 ? mostFailures - failures : mostFailures + ended.count
        guard running < mostRunning, running + ended.count < mostCalls else { return false }
        running += 1
        return true
    }

    mutating func end(hasFailed: Bool, nowMs: Int64) {
        precondition(running > 0)
        running -= 1
        ended.append((nowMs, hasFailed))
    }
}
