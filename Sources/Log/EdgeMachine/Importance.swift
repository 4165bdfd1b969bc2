/// The class of a route, method or command. Where two classes share an event loop, a link or a
/// limit, the lower one gives way.
public enum Importance: Int, CaseIterable, Comparable, Sendable {
    /// Chat, likes and reads.
    case low
    /// Joins, gifts, and what a user changes for themselves.
    case normal
    /// Grabs, purchases, payments, their results, and what hosts and moderators do.
    case critical

    /// As metrics and the manual spell it.
    public var name: String {
        switch self {
        case .low: "low"
        case .normal: "normal"
        case .critical: "critical"
        }
    }

    /// How full a shared limit may be for this class to add to it.
    public func share(of limit: Int) -> Int {
        switch self {
        case .low: limit - limit / 2
        case .normal: limit - limit / 4
        case .critical: limit
        }
    }

    @inlinable
    public static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
}
