/// A field of no size that makes Swift pass its struct by address.
///
/// Swift 6.3 copies a borrowed struct before each call that it does not inline, even a large and
/// noncopyable one. It never copies one that could hold an existential.
public struct PassedByAddress: Sendable {
    private let existentials = InlineArray<0, (any Sendable)?>(repeating: nil)

    public init() {}
}
