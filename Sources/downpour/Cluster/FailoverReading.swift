import Foundation

/// What one node reports about failover: the field `failover` of the admin API.
struct FailoverReading: Sendable {
    let state: String
    let probeAgeMs: Int64?
    let reason: String?
    let remedy: String?
    let lastError: String?

    /// Nil without an arbiter, and for a release that does not probe.
    init?(_ field: Any?) {
        guard let fields = field as? [String: Any], let state = fields["state"] as? String else {
            return nil
        }
        self.state = state
        probeAgeMs = (fields["probeAgeMs"] as? NSNumber)?.int64Value
        reason = fields["reason"] as? String
        remedy = fields["remedy"] as? String
        lastError = fields["lastError"] as? String
    }

    var isSuspended: Bool { state == "suspended" }

    var object: [String: Any] {
        let fields: [String: Any?] = [
            "state": state, "probeAgeMs": probeAgeMs, "reason": reason, "remedy": remedy,
            "lastError": lastError,
        ]
        return fields.mapValues { $0 ?? NSNull() }
    }

    /// The lines of `cluster status`: each reason once, with the nodes that give it.
    static func lines(_ readings: [String: FailoverReading]) -> [String] {
        let suspended = readings.filter(\.value.isSuspended).sorted { $0.key < $1.key }
        guard !suspended.isEmpty else {
            guard let ageMs = readings.values.compactMap(\.probeAgeMs).min() else {
                return readings.isEmpty ? [] : ["failover is not proved yet: no probe has ended"]
            }
            return ["failover works: the arbiter took a write \(Double(ageMs / 100) / 10) s ago"]
        }
        let byReason = Dictionary(grouping: suspended) { $0.value.reason ?? "" }
        return byReason.sorted { $0.key < $1.key }.flatMap { reason, nodes in
            [
                "failover is suspended (\(reason)), as seen by "
                    + nodes.map(\.key).joined(separator: ", ") + ": stop no node",
                "  error: \(nodes[0].value.lastError ?? "")",
                "  remedy: \(nodes[0].value.remedy ?? "")",
            ]
        }
    }
}
