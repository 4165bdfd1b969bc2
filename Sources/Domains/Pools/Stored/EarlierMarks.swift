import EdgeTypes

/// How release 0.6 stored a `PoolEvent`: as an operator's request with a reserved id, whose value
/// is the event's time.
enum EarlierMarks {
    /// The upper 48 bits of every mark's request id.
    private static let prefix: UInt64 = 0x9e37_6d61_726b

    /// Nil for the id of a real request.
    static func event(_ requestHash: UInt64, _ value: Int64) -> PoolEvent? {
        guard (requestHash >> 16) == prefix else { return nil }
        let kind = (requestHash >> 8) & 255
        let revision = kind == PoolEvent.Kind.replaced.rawValue ? requestHash & 255 : 0
        return PoolEvent(head: (revision << 8) | kind, timeMs: value)
    }
}
