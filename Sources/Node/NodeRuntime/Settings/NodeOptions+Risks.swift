import Strictness

extension NodeOptions {
    /// The one warning of a start without all strict rules; empty with them.
    func strictWarnings() -> [String] {
        let risks = strictness.missing(in: .node).map(\.entry.risk).joined(separator: "; ")
        guard !risks.isEmpty else { return [] }
        let level = strictness.level == .off ? "off" : strictness.level.rawValue
        return [
            "DOWNPOUR_STRICT is \(level), and rules of level \(StrictLevel.newest.rawValue) are off, so: \(risks)"
        ]
    }
}
