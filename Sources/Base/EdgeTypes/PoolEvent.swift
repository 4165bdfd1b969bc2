/// A step in a pool's life that its latest control does not show.
///
/// It is part of the entry that changes the control, so the two are never found apart.
public struct PoolEvent: Hashable, Sendable {
    /// The raw values are stored, so they are never reused.
    public enum Kind: UInt8, Sendable {
        /// An ALTER has set `OPENS` to a time before the pool really opened.
        case opened = 1
        case paused, resumed
        /// The pool was closed before its opening.
        case cancelled
        /// The pool was closed for a successor.
        case replaced
    }

    /// A pool keeps this many events, plus that of its replacement. Later changes take effect
    /// without an event.
    public static let mostPerPool = 200

    public let kind: Kind
    /// The successor's revision; 0 for the other kinds.
    public let revision: UInt8
    /// The time of the event. For `replaced` it is the planned closing time, which is kept here
    /// because closing a draw overwrites it.
    public let timeMs: UnixMs

    public init(_ kind: Kind, revision: UInt8 = 0, timeMs: UnixMs) {
        precondition((kind == .replaced) == (revision != 0))
        precondition(timeMs >= 0)
        (self.kind, self.revision, self.timeMs) = (kind, revision, timeMs)
    }

    /// The kind and the revision, as journals and snapshots store them before the time.
    public var head: UInt64 { (UInt64(revision) << 8) | UInt64(kind.rawValue) }

    /// Nil if no event has these values.
    public init?(head: UInt64, timeMs: UnixMs) {
        guard let kind = Kind(rawValue: UInt8(truncatingIfNeeded: head)),
            let revision = UInt8(exactly: head >> 8), (kind == .replaced) == (revision != 0),
            timeMs >= 0
        else { return nil }
        self.init(kind, revision: revision, timeMs: timeMs)
    }
}
