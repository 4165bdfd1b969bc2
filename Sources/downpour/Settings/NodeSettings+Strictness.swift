import NodeRuntime
import Strictness

extension NodeSettings {
    /// What a level gives the settings of its rules, unless they are set. Empty for an unknown level.
    static func presets(ofLevel text: String) -> [String: String] {
        var presets: [String: String] = [:]
        for rule in StrictRule.all(in: .node).map(\.entry) {
            guard let name = rule.setting, rule.level <= StrictLevel(text) ?? .off else { continue }
            presets[name] = rule.number?.description ?? "true"
        }
        return presets
    }

    func takeStrictness(_ options: inout NodeOptions) throws {
        var rules = Rules(level: .off)
        try take("strict") {
            guard let level = StrictLevel($0) else {
                throw Complaint("expected \(StrictLevel.choices)")
            }
            rules = Rules(level: level)
        }
        for rule in StrictRule.all(in: .node) {
            guard let name = rule.entry.setting else { continue }
            try take(name) {
                rules.set(rule, isOn: rule.entry.number == nil ? try Parse.flag($0) : $0 != "off")
            }
        }
        options.rules = rules
    }
}
