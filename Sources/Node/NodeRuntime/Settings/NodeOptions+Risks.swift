import Sinks
import Strictness

extension NodeOptions {
    /// With the rule `unwrittenEvents` these stop the start, and otherwise they are warnings.
    package var unwrittenSinkEvents: [String] { sinks.unwrittenEvents(extraEvents) }

    /// For status. The setting lasts as long as the process, and would accept a later loss too.
    package var acceptLossWarnings: [String] {
        guard acceptsLoss else { return [] }
        return [
            "\(name) runs with --accept-loss (DOWNPOUR_ACCEPT_LOSS), so it gives up lost entries "
                + "without asking; once its shards serve, remove the setting and restart it"
        ]
    }

    /// The one warning of a start without all strict rules; empty with them.
    func strictWarnings() -> [String] {
        let risks = rules.missing(in: .node).map(\.entry.risk).joined(separator: "; ")
        guard !risks.isEmpty else { return [] }
        let level = rules.level == .off ? "off" : rules.level.rawValue
        return [
            "DOWNPOUR_STRICT is \(level), and rules of level \(StrictLevel.newest.rawValue) are off, so: \(risks)"
        ]
    }
}
