import EdgeServer
import NodeRuntime
import Rooms
import Strictness

extension NodeSettings {
    func takeStrictness(_ options: inout NodeOptions) throws {
        var rules = StrictSettings()
        try take("strict") {
            guard let level = StrictLevel($0) else {
                throw Complaint("expected \(StrictLevel.choices)")
            }
            rules.level = level
        }
        for rule in StrictRule.all(in: .node) {
            guard let name = rule.entry.setting else { continue }
            try take(name) { rules.overrides[rule] = try Self.flag($0) }
        }
        options.strictness = rules
        options.rooms.isStrict = rules.has(.cleanChat)
        options.rooms.followsStrictRules = rules.has(.roomPrivacy)
        options.payments.isStrict = rules.has(.callbackStatus)
        options.payments.guardsPrices = rules.has(.orderPrices)
    }
}
