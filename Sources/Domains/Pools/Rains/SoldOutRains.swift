import EdgeTypes

/// The schedule by which a core closes the sold-out rains whose home it serves.
///
/// A scan finds them, and each closes a delay later. Nothing here is journaled: a new primary finds
/// them again with its own scan.
struct SoldOutRains: Sendable {
    /// The reserved request id under which a home records that its rain has closed by itself. The
    /// record of a retired rain keeps request ids, and no control.
    static let markHash: UInt64 = 0x9e37_736f_6c64_6f75
    static let scanIntervalMs: Int64 = 5_000

    private let delayMs: Int64
    /// The rains that are known to be sold out, from `first` on, in the order of their times.
    private var queue: [(pool: PoolKey, dueMs: Int64)] = []
    private var first = 0
    private var queued: Set<PoolKey> = []
    /// All times are by the monotonic clock.
    private var scanMs: Int64
    private var cursor = 0

    /// - Parameter delayMs: `.max` if no rain closes by itself.
    init(delayMs: Int64) {
        self.delayMs = delayMs
        scanMs = delayMs == .max ? .max : 0
    }

    /// When there is work next; `.max` for never.
    var dueMs: Int64 { first < queue.count ? min(scanMs, queue[first].dueMs) : scanMs }

    /// True if a new pool closes by itself. A user's red packet stays open until its time.
    func takes(_ pool: PoolDefinition) -> Bool {
        delayMs != .max && pool.kind != .stock && pool.maker != .viewer && pool.sender == 0
    }

    func contains(_ pool: PoolKey) -> Bool { queued.contains(pool) }

    /// Notes a rain whose packets are all granted.
    mutating func add(_ pool: PoolKey, nowMs: Int64) {
        if queued.insert(pool).inserted { queue.append((pool, nowMs + delayMs)) }
    }

    /// The next rain that is due to close. Amortised O(1).
    mutating func takeDue(nowMs: Int64) -> PoolKey? {
        guard first < queue.count, queue[first].dueMs <= nowMs else { return nil }
        let pool = queue[first].pool
        queued.remove(pool)
        first += 1
        if first * 2 >= queue.count {
            queue.removeFirst(first)
            first = 0
        }
        return pool
    }

    /// The next places to look at, among so many; empty unless a scan is due or under way.
    mutating func nextPlaces(of count: Int, atMost most: Int, nowMs: Int64) -> Range<Int> {
        guard nowMs >= scanMs else { return 0..<0 }
        let places = min(cursor, count)..<min(cursor + most, count)
        cursor = places.upperBound
        if cursor == count { (cursor, scanMs) = (0, nowMs + Self.scanIntervalMs) }
        return places
    }
}

extension Treasury {
    /// True for the home of a rain that closes by itself, and whose packets are all with its slices.
    var mayBeSoldOut: Bool {
        definition.closesWhenSoldOut && !isBranch && !control.closing && unallotted == 0
    }
}

extension RainSlice {
    /// What a user is told in place of an outcome and its time.
    @inline(__always)
    func shown(_ outcome: Outcome, timeMs: UnixMs) -> (outcome: Outcome, timeMs: UnixMs) {
        outcome == .closed && control.isSoldOut ? (.soldOut, 0) : (outcome, timeMs)
    }
}
