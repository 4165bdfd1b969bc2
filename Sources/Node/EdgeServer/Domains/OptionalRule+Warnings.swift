import EdgeMachine
import Logging
import Synchronization

extension OptionalRule {
    /// The same rule, which logs the calls that it lets pass, but at most one a minute.
    package func warning(of setting: String, to logger: Logger) -> OptionalRule {
        let next = Mutex(ContinuousClock.now)
        var rule = self
        rule.warn = { problem in
            let isDue = next.withLock { next in
                guard next <= .now else { return false }
                next = .now + .seconds(60)
                return true
            }
            guard isDue else { return }
            logger.warning(
                "accepted a command that --\(setting) would reject",
                metadata: ["problem": "\(problem)"])
        }
        return rule
    }
}
