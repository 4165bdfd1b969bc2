import Logging
import Strictness
import Synchronization

/// Logs the calls that pass only because a strict rule is off, at most one a minute for each rule.
package final class PassedCalls: Sendable {
    private let log: Logger
    private let nextWarnings = Mutex<[StrictRule: ContinuousClock.Instant]>([:])
    private let closedPool = Mutex<String?>(nil)

    init(log: Logger) { self.log = log }

    /// For the node's status: the latest creation of a closed pool that has got `OK`.
    package var lines: [String] {
        guard let problem = closedPool.withLock({ $0 }) else { return [] }
        let level = StrictRule.closedPools.entry.level.rawValue
        return ["a call has passed that strict level \(level) rejects: \(problem)"]
    }

    func report(_ rule: StrictRule, _ problem: String) {
        if rule == .closedPools { closedPool.withLock { $0 = problem } }
        let now = ContinuousClock.now
        let isDue = nextWarnings.withLock { next in
            guard next[rule] ?? now <= now else { return false }
            next[rule] = now + .seconds(60)
            return true
        }
        guard isDue else { return }
        let level = rule.entry.level
        let setting =
            rule.entry.setting ?? (level == .first ? "strict" : "strict at level \(level.rawValue)")
        log.warning("--\(setting) would reject or change this", metadata: ["problem": "\(problem)"])
    }
}
