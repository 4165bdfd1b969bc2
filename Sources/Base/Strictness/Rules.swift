/// The rules that a node or a shop follows: those of its level, unless a rule's own setting differs.
///
/// The server, the simulator and the unit tests give one such value to the core and to the cashier.
/// A new rule needs a case of `StrictRule`, and a call of `has` or `rejects` where it applies.
public struct Rules: Sendable {
    public let level: StrictLevel
    /// Is given the problem of each call that passes only because a rule is off. It must not block.
    public var report: @Sendable (StrictRule, String) -> Void = { _, _ in }
    /// One bit for each rule that is on.
    private var bits: UInt128 = 0

    public static let newest = Rules(level: .newest)

    public init(level: StrictLevel, overrides: [StrictRule: Bool] = [:]) {
        precondition(StrictRule.allCases.count <= UInt128.bitWidth)
        self.level = level
        for rule in StrictRule.allCases {
            set(rule, isOn: overrides[rule] ?? (rule.entry.level <= level))
        }
    }

    /// Overrides the level for one rule.
    public mutating func set(_ rule: StrictRule, isOn: Bool) {
        let bit = UInt128(1) << rule.rawValue
        bits = isOn ? bits | bit : bits & ~bit
    }

    public func has(_ rule: StrictRule) -> Bool { (bits >> rule.rawValue) & 1 == 1 }

    /// True if a call with this problem must be rejected. Otherwise the problem is reported.
    public func rejects(_ rule: StrictRule, _ problem: String) -> Bool {
        if has(rule) { return true }
        report(rule, problem)
        return false
    }

    /// The rules of that part which are off, oldest first.
    public func missing(in part: StrictRule.Part) -> [StrictRule] {
        StrictRule.all(in: part).filter { !has($0) }
    }
}
