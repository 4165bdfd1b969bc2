import EdgeMachine
import Logging
import Strictness
import Synchronization

extension OptionalRule {
    /// A rule of the table. It logs the calls that it lets pass, but at most one a minute.
    package init(_ rule: StrictRule, of strictness: StrictSettings, log: Logger?) {
        self.init(isOn: strictness.has(rule))
        guard let logger = log else { return }
        let level = rule.entry.level
        let setting =
            rule.entry.setting ?? (level == .first ? "strict" : "strict at level \(level.rawValue)")
        let next = Mutex(ContinuousClock.now)
        warn = { problem in
            let isDue = next.withLock { next in
                guard next <= .now else { return false }
                next = .now + .seconds(60)
                return true
            }
            guard isDue else { return }
            logger.warning(
                "--\(setting) would reject or change this", metadata: ["problem": "\(problem)"])
        }
    }
}
