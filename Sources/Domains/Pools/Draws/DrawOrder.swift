import EdgeTypes

/// The order of users in one round of a draw: the lowest rank wins first.
///
/// A rank is SipHash-2-4 of the user's id, under a key that follows from the seed and the round. So
/// it is fixed before the round begins, and anyone can compute it once the seed is revealed.
public struct DrawOrder: Sendable {
    private let key: SipHash

    /// - Parameter round: counts from 0.
    public init(seed: Bits256, round: Int64) { key = seed.key(16 + UInt64(round)) }

    public func rank(of user: UserName) -> UInt64 {
        switch user {
        case .number(let number): key(number)
        case .text(let text): key(text)
        }
    }

    @inline(__always)
    func rank(ofNumber user: UserID) -> UInt64 { key(user) }

    @inline(__always)
    func rank(ofText user: borrowing UserText) -> UInt64 { key(user) }
}
