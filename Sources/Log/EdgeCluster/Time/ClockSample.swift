public import EdgeTypes

/// A witness's reply to a query for its raw wall clock.
///
/// The node that asks reads its monotonic clock when it sends the query and when the reply
/// arrives. The witness read its wall clock in between, so a delay cannot look like a wrong clock.
public struct ClockSample: Equatable, Sendable {
    /// A peer's name, or `ClockSample.store`.
    public var witness: String
    /// The witness's wall clock, never a time that it has adopted.
    public var wallMs: UnixMs
    public var sentNs: UInt64
    public var receivedNs: UInt64

    /// The witness name of a store on another machine. A node's name cannot contain a space.
    public static let store = "the store"

    public init(witness: String, wallMs: UnixMs, sentNs: UInt64, receivedNs: UInt64) {
        self.witness = witness
        self.wallMs = wallMs
        self.sentNs = sentNs
        self.receivedNs = receivedNs
    }
}
