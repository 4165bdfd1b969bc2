/// How far a node can trust its copy of the revocations and bans.
public enum AccessStanding: Sendable {
    /// There is no copy, so no token is accepted.
    case missing
    /// The copy is from the disk, and lacks what was revoked while the node was down.
    case saved
    /// The list has not been read for `staleMs`. An empty copy is no safer than any other.
    case stale
    case current

    /// Longer than a failover of the list's shard takes.
    public static let staleMs: Int64 = 10_000

    /// The standing after the list has not been read for `ageMs`.
    public func aged(ms ageMs: Int64) -> Self {
        self == .current && ageMs >= Self.staleMs ? .stale : self
    }

    /// True if a token may debit its user's wallet.
    ///
    /// - Parameter isStrict: asked only about a regional wallet and a stale copy. Such wallets are
    ///   meant to outlast the other regions, so the operator decides.
    public func allowsSpending(isRegional: Bool, isStrict: () -> Bool) -> Bool {
        switch self {
        case .missing, .saved: false
        case .stale: isRegional && !isStrict()
        case .current: true
        }
    }
}
