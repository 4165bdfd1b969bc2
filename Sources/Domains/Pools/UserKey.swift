import EdgeTypes

/// Gives a text user the 64-bit number under which one pool knows that user.
///
/// The number is SipHash-2-4 of the text under a secret of the pool, so that a client can neither
/// compute it nor choose an id that shares it. No reply, event or store shows it.
public struct UserKey: Sendable {
    @usableFromInline let key: SipHash

    /// A pool without a `userSecret` uses its seed.
    public init(_ definition: PoolDefinition) {
        key = (definition.userSecret ?? definition.seed).key(6)
    }

    /// O(length of the text).
    @inlinable @inline(__always)
    public func number(of text: borrowing UserText) -> UserID { key(text) }
}

extension SipHash {
    /// SipHash-2-4 of the text's bytes.
    @inlinable @inline(__always)
    public func callAsFunction(_ text: borrowing UserText) -> UInt64 {
        var v0 = k0 ^ 0x736f_6d65_7073_6575
        var v1 = k1 ^ 0x646f_7261_6e64_6f6d
        var v2 = k0 ^ 0x6c79_6765_6e65_7261
        var v3 = k1 ^ 0x7465_6462_7974_6573
        let full = text.count >> 3
        let rest = full < text.wordCount ? text.word(full) : 0
        let last = rest | (UInt64(truncatingIfNeeded: text.count) << 56)
        for index in 0...full {
            let word = index < full ? text.word(index) : last
            v3 ^= word
            Self.round(&v0, &v1, &v2, &v3)
            Self.round(&v0, &v1, &v2, &v3)
            v0 ^= word
        }
        v2 ^= 0xff
        for _ in 0..<4 { Self.round(&v0, &v1, &v2, &v3) }
        return v0 ^ v1 ^ v2 ^ v3
    }
}
