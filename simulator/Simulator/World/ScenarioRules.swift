import EdgeTypes
import Strictness

/// The strict level of each node in one run.
///
/// Unless the scenario names a level, three of four seeds have the newest, and the others share the
/// levels below it.
public struct ScenarioRules: Sendable {
    /// By node.
    let nodes: [Rules]
    /// False if a pool with regions could not be created, or if its rule would depend on the node.
    let allowsRegions: Bool

    init(_ scenario: Scenario, _ random: RandomSource) {
        // Such a cluster takes no pool with a region rule until its last node is upgraded.
        let isOld = scenario.firstProtocol < ProtocolVersion.regionRules
        let levels = StrictLevel.allCases.filter {
            !isOld || scenario.regions == 0 || $0 < StrictRule.poolRegions.entry.level
        }
        let lower = levels[Int(random.below(UInt64(levels.count - 1), .rules, 0))]
        let newest = levels[levels.count - 1]
        let level = scenario.strict ?? (random.below(4, .rules, 1) == 0 ? lower : newest)
        // Any node may work on a trade, also while an operator raises the level node by node.
        let isRaising =
            scenario.strict == nil && scenario.hasCashier == true && random.below(4, .rules, 2) == 0
        // Other workloads wait only seconds for an order to expire, which the grace would outlast.
        let overrides: [StrictRule: Bool] = scenario.has(.saleBooks) ? [:] : [.outageGrace: false]
        let others = Rules(level: isRaising ? lower : level, overrides: overrides)
        nodes =
            [Rules(level: level, overrides: overrides)]
            + Array(repeating: others, count: scenario.nodes - 1)
        let strict = nodes.count { $0.has(.poolRegions) }
        allowsRegions = strict == 0 || (strict == scenario.nodes && !isOld)
    }

    /// True if every node follows the rule.
    func allHave(_ rule: StrictRule) -> Bool { nodes.allSatisfy { $0.has(rule) } }

    /// True if some node follows the rule.
    func someHave(_ rule: StrictRule) -> Bool { nodes.contains { $0.has(rule) } }
}

extension ScenarioRules: CustomStringConvertible {
    /// The nodes' levels, each once, newest first.
    public var description: String {
        StrictLevel.allCases.reversed().filter { level in nodes.contains { $0.level == level } }
            .map(\.rawValue).joined(separator: " and ")
    }
}
