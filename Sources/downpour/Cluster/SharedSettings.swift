import CLISettings
import EdgeAdmin
import Strictness

/// The settings that change results, which all nodes of a cluster must have alike.
struct SharedSettings {
    private let nodes: [NodeStatus]

    /// Nodes of releases that do not report their settings are left out.
    init(_ statuses: [NodeStatus]) { nodes = statuses.filter { $0.strict != nil } }

    /// One line for each setting that differs between nodes.
    var differences: [String] {
        let reports = nodes.map { (name: $0.name, values: Self.values(of: $0)) }
        func line(_ variable: String) -> String? {
            var names: [String: [String]] = [:]
            for (name, values) in reports {
                if let value = values[variable] { names[value, default: []].append(name) }
            }
            guard names.count > 1 else { return nil }
            let values = names.sorted {
                $0.value.count == $1.value.count ? $0.key < $1.key : $0.value.count > $1.value.count
            }
            .map { "\($0.key) on \($0.value.joined(separator: ", "))" }
            return "warning: nodes differ in \(variable): \(values.joined(separator: "; ")). "
                + "Results depend on the node, until all have been restarted with the same value"
        }
        var variables = Set(reports.flatMap(\.values.keys))
        // The settings of rules follow the level, so its line stands for them.
        if line("DOWNPOUR_STRICT") != nil { variables.subtract(Self.ruleVariables.values) }
        return variables.sorted().compactMap(line)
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

    private static let ruleVariables: [StrictRule: String] = StrictRule.all(in: .node)
        .reduce(into: [:]) { variables, rule in
            variables[rule] = Setting.all.first { $0.name == rule.entry.setting }?.variable
        }

    /// By variable. Releases 0.5 and 0.6 report only their rules and their extra events.
    private static func values(of node: NodeStatus) -> [String: String] {
        if let settings = node.sharedSettings {
            return settings.reduce(into: [:]) { $0[$1.variable] = $1.value }
        }
        let events = (node.extraEvents ?? []).sorted().joined(separator: ",")
        var values = ["DOWNPOUR_EXTRA_EVENTS": events.isEmpty ? "none" : events]
        values["DOWNPOUR_STRICT"] = node.strict
        for (rule, variable) in ruleVariables where rule.entry.level <= .third {
            values[variable] = "\(!(node.missingRules ?? []).contains { $0.name == rule.name })"
        }
        return values
    }
}
