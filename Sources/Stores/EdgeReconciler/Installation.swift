public import EdgeTypes

/// What tells the wins and events of one node or cluster from those of any other.
///
/// Entry ids repeat in a new installation, so a team that keeps one table of the events that it has
/// seen needs more than those.
public struct Installation: Hashable, Sendable {
    /// The `source` of events where it lacks the id.
    public static let plainSource = "/downpour"
    /// Every id has 16 hexadecimal digits, also after a time is added to it.
    public static let ids: Range<Int64> = (1 << 60)..<(7 << 60)

    public let id: Int64
    /// False for most installations that earlier releases founded. It never changes, because a consumer
    /// would take a redelivery with another `source` for a new event.
    public let isInSource: Bool
    public let drawnMs: UnixMs

    /// Nil if a value is out of range.
    public init?(id: Int64, isInSource: Bool, drawnMs: UnixMs) {
        guard Self.ids.contains(id), (0..<(1 << 60)).contains(drawnMs) else { return nil }
        self.id = id
        self.isInSource = isInSource
        self.drawnMs = drawnMs
    }

    /// The id in hexadecimal.
    public var name: String { String(id, radix: 16) }

    public var source: String { isInSource ? "\(Self.plainSource)/\(name)" : Self.plainSource }

    /// The key of a win: 32 hexadecimal digits, as `v1_claims` computes them too.
    ///
    /// A restore issues a `grantID` again, but at another time.
    public static func grantKey(installation: Int64, grantID: Int64, grantedMs: UnixMs) -> String {
        String(unsafeUninitializedCapacity: 32) { text in
            func add(_ number: Int64, at start: Int) {
                for place in 0..<16 {
                    let digit = UInt8(truncatingIfNeeded: number >> (60 - 4 * place)) & 15
                    text[start + place] = digit + (digit < 10 ? 0x30 : 0x57)
                }
            }
            add(installation &+ grantedMs, at: 0)
            add(grantID, at: 16)
            return 32
        }
    }
}
