/// The values that define a pool, by their keys in the admin API, a pool file and INFO.
///
/// The pools' domain has one `OptionDeclaration` for each. INFO and a copied creation follow this order.
public enum PoolOption: String, Sendable, CaseIterable {
    case id
    case amount, count, kind, min, max
    case units, price, hold
    case opens, closes, limit, slices, durability, seed, draw, rounds
    case from, tiers, require, room, exclude, group, product, regions, maker

    /// The name in RESP and in errors.
    public var keyword: String { rawValue.uppercased() }
}

/// Why a pool cannot be created or replaced, in a form that a page can show at the right field.
public struct PoolProblem: Error, Hashable, Sendable {
    /// The admin API replies with these words, so they never change.
    public enum Reason: String, Sendable, CaseIterable {
        case required, malformed, conflict, missing, insufficient, frozen, exists, past, remainder
        case outOfRange = "out-of-range"
        case tooSmall = "too-small"
        case aboveCount = "above-count"
        case aboveAmount = "above-amount"
        case beforeOpening = "before-opening"
        case beforeDraw = "before-draw"
        case notAllowed = "not-allowed"
        case atOnce = "at-once"
        // Why a pool cannot be replaced.
        case open, closed, given, entered, shop
    }

    /// The option at fault, and the bounds of its value where they are known.
    public struct Cause: Hashable, Sendable {
        public let option: PoolOption
        public let reason: Reason
        public let least: Int64?
        public let most: Int64?
    }

    public var text: String
    /// Nil if no single option is at fault.
    public let cause: Cause?

    public init(_ text: String) { (self.text, cause) = (text, nil) }

    public init(
        _ option: PoolOption, _ reason: Reason, least: Int64? = nil, most: Int64? = nil,
        _ text: String
    ) {
        self.text = text
        cause = Cause(option: option, reason: reason, least: least, most: most)
    }
}
