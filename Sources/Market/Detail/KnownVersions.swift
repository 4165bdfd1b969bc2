import Synchronization

/// The versions of the listings that changed recently, for as long as older pages may be cached.
final class KnownVersions: Sendable {
    private static let maxRecent = 200_000

    private struct State {
        var recent: [Int64: Int64] = [:]
        var earlier: [Int64: Int64] = [:]
        /// The calls of `age` that must pass until every page older than a lost version has expired.
        var distrustedPeriods = 0

        mutating func lose() { self = State(distrustedPeriods: 2) }
    }

    private let state = Mutex(State())

    /// The lowest version that a cached page must have, or nil if no cached page can be trusted.
    func required(for listing: Int64) -> Int64? {
        state.withLock {
            $0.distrustedPeriods > 0 ? nil : max($0.recent[listing] ?? 0, $0.earlier[listing] ?? 0)
        }
    }

    func raise(_ listing: Int64, to version: Int64) {
        state.withLock {
            if $0.recent.count >= Self.maxRecent { $0.lose() }
            $0.recent[listing] = max($0.recent[listing] ?? 0, version)
        }
    }

    /// Stops trusting the pages that are cached at this time.
    func lose() { state.withLock { $0.lose() } }

    /// Forgets the older versions. The time between two calls must exceed a page's maximum age.
    func age() {
        state.withLock {
            $0 = State(earlier: $0.recent, distrustedPeriods: max($0.distrustedPeriods - 1, 0))
        }
    }
}
