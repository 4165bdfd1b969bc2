import Logging
import Strictness

extension Rules {
    /// The level is `STRICT` or, where that is absent, the one that the market shares with the edge.
    init(_ settings: Settings) throws(SettingError) {
        let own = try settings.text("STRICT")
        let variable = own == nil ? "DOWNPOUR_STRICT" : Settings.prefix + "STRICT"
        let value = own ?? settings.environment[variable] ?? ""
        guard let level = value.isEmpty ? .off : StrictLevel(value) else {
            throw SettingError(variable: variable, "is \(value); use \(StrictLevel.choices)")
        }
        self.init(level: level)
        for rule in StrictRule.all(in: .shop) {
            guard let name = rule.entry.setting, try settings.text(name) != nil else { continue }
            set(rule, isOn: try settings.flag(name))
        }
        if let limit = try settings.text("UNPAID_PER_DAY") {
            set(.unpaidOrders, isOn: limit != "0")
        }
    }
}

extension Platform {
    func warnOfMissingRules() {
        let risks = rules.missing(in: .shop).map(\.entry).map { entry in
            entry.risk + (entry.setting.map { " (\(Settings.prefix)\($0))" } ?? "")
        }
        guard !risks.isEmpty else { return }
        let level = StrictLevel.newest.rawValue
        log.warning(
            "rules of DOWNPOUR_STRICT=\(level) are off, so: \(risks.joined(separator: "; "))")
    }
}
