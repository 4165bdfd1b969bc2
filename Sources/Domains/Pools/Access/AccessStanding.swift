/// How far a node can trust its copy of the revocations and bans.
public enum AccessStanding: Sendable {
    /// There is no copy, so no token is accepted.
    case missing
    /// The copy is from the disk, and lacks what was revoked while the node was down.
    case saved
    /// The list has not been read for `staleMs`.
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
    /// - Parameter isStrict: the setting `strict-revocations`. Without it, a stale copy suffices for
    ///   regional wallets, which are meant to outlast the other regions, and for an empty list.
    public func allowsSpending(isRegional: Bool, isEmpty: Bool, isStrict: Bool) -> Bool {
        switch self {
        case .missing, .saved: false
        case .stale: (isRegional || isEmpty) && !isStrict
        case .current: true
        }
    }
}
