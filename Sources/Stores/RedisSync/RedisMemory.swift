/// The memory of a Redis that has a `maxmemory`, and how much of it Downpour may take.
///
/// A full Redis evicts other programs' keys or rejects their writes, so Downpour's keys stop growing
/// well before that. A small share remains even then, because a cache is always nearly full, and
/// consumers that keep up must still get their events from it.
package struct RedisMemory: Sendable {
    /// From this share of `maxmemory` on, Redis is tight.
    static let tightPercent = 70
    /// From this share on, Redis is nearly full. An unread stream of events stops well below it.
    static let nearlyFullPercent = 85
    /// About what an order's event takes, or its invalidation.
    private static let entryBytes = 512

    private let usedBytes: Int
    private let maxBytes: Int

    package init(usedBytes: Int, maxBytes: Int) {
        precondition(usedBytes >= 0)
        precondition(maxBytes > 0)
        self.usedBytes = usedBytes
        self.maxBytes = maxBytes
    }

    package var usedRatio: Double { Double(usedBytes) / Double(maxBytes) }

    /// The entries that fit before Redis is tight.
    private var spareEntries: Int {
        max(0, maxBytes / 100 * Self.tightPercent - usedBytes) / Self.entryBytes
    }

    var isTight: Bool { spareEntries == 0 }

    var isNearlyFull: Bool { usedBytes >= maxBytes / 100 * Self.nearlyFullPercent }

    /// The entries that a tight Redis still gets: about 2 % of its memory.
    var reservedEntries: Int { max(100, maxBytes / 50 / Self.entryBytes) }

    /// The most entries of `downpour:invalidations`, which take about an eighth of an event each.
    var keptInvalidations: Int { isTight ? 8 * reservedEntries : .max }

    /// The length to which the stream of events may grow from its present one.
    func streamCapacity(length: Int) -> Int { max(reservedEntries, length + spareEntries) }
}
