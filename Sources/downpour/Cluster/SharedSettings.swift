import EdgeAdmin

/// The settings that change results, which all nodes of a cluster must have alike.
struct SharedSettings {
    private let nodes: [NodeStatus]

    /// Nodes of releases that do not report their settings are left out.
    init(_ statuses: [NodeStatus]) { nodes = statuses.filter { $0.strict != nil } }

    /// One line for each setting that differs between nodes.
    var differences: [String] {
        let rules =
            difference("DOWNPOUR_STRICT") { [$0.strict ?? ""] }
            ?? difference("the --strict-… settings, so that these rules are off") {
                ($0.missingRules ?? []).map(\.name).filter { !isOffEverywhere($0) }
            }
        return [rules, difference("DOWNPOUR_EXTRA_EVENTS") { $0.extraEvents ?? [] }].compactMap {
            $0
        }
    }

    /// The level of the least strict node, what each further level would prevent, and the differences.
    var lines: [String] {
        let laxest = nodes.max { $0.missingRules?.count ?? 0 < $1.missingRules?.count ?? 0 }
        guard let level = laxest?.strict, var rest = laxest?.missingRules?[...] else { return [] }
        var lines = ["strict level: \(level)" + (rest.isEmpty ? ", with all rules" : "")]
        while let next = rest.first?.level {
            let risks = rest.prefix { $0.level == next }.map(\.risk)
            lines.append("  rules of level \(next) are off, so: \(risks.joined(separator: "; "))")
            rest = rest.dropFirst(risks.count)
        }
        return lines + differences
    }

    private func isOffEverywhere(_ rule: String) -> Bool {
        nodes.allSatisfy { $0.missingRules?.contains { $0.name == rule } == true }
    }

    private func difference(_ setting: String, _ value: (NodeStatus) -> [String]) -> String? {
        let groups = Dictionary(grouping: nodes) { value($0).joined(separator: ",") }
        guard groups.count > 1 else { return nil }
        let values = groups.sorted { $0.key < $1.key }.map { value, nodes in
            "\(value.isEmpty ? "none" : value) on \(nodes.map(\.name).joined(separator: ", "))"
        }
        return "warning: nodes differ in \(setting): \(values.joined(separator: "; ")). "
            + "Results depend on the node, until all have been restarted with the same value"
    }
}
