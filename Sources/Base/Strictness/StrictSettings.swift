/// The rules that a node or a shop follows: those of its level, unless a rule's own setting differs.
public struct StrictSettings: Sendable {
    public var level: StrictLevel
    public var overrides: [StrictRule: Bool] = [:]

    public init(level: StrictLevel = .off) { self.level = level }

    public func has(_ rule: StrictRule) -> Bool { overrides[rule] ?? (rule.entry.level <= level) }

    /// The rules of that part which are off, oldest first.
    public func missing(in part: StrictRule.Part) -> [StrictRule] {
        StrictRule.all(in: part).filter { !has($0) }
    }
}
