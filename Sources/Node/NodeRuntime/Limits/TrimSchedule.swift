/// Decides when the allocator returns its free pages. Otherwise each of its arenas keeps the most
/// that it has ever held.
struct TrimSchedule {
    /// Trimming locks the allocator, so it is rare.
    private static let shortestPause = Duration.seconds(5)
    /// Growth alone is not enough: a trim at a peak, as while SQLite has its cache for a backlog,
    /// frees nothing, and the process then stays at that size.
    private static let longestPause = Duration.seconds(60)

    private var last: (bytes: Int, time: ContinuousClock.Instant)?

    func isDue(usedBytes: Int, limitBytes: Int, now: ContinuousClock.Instant) -> Bool {
        guard let last else { return true }
        let isLarge = usedBytes >= min(limitBytes, last.bytes / 8 * 9)
        return now >= last.time + (isLarge ? Self.shortestPause : Self.longestPause)
    }

    mutating func trimmed(toBytes bytes: Int, now: ContinuousClock.Instant) { last = (bytes, now) }
}
