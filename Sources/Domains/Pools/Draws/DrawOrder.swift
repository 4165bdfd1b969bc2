import EdgeTypes

/// The order of users in one round of a draw: the lowest rank wins first.
///
/// A rank is SipHash-2-4 of the user's id, under a key that follows from the seed, the salt and the
/// round. Anyone can compute it once the seed is revealed.
public struct DrawOrder: Sendable {
    private let key: SipHash

    /// - Parameter round: counts from 0.
    public init(seed: Bits256, salt: Bits256 = .zero, round: Int64) {
        key = seed.salted(salt).key(16 + UInt64(round))
    }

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

extension Bits256 {
    func salted(_ salt: Bits256) -> Bits256 {
        Bits256(
            words.0 ^ salt.words.0, words.1 ^ salt.words.1, words.2 ^ salt.words.2,
            words.3 ^ salt.words.3)
    }
}
