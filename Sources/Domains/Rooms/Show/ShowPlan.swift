public import EdgeTypes

/// What pausing or resuming a show does to each of its pools, and how a shift moves their times.
public struct ShowPlan: Sendable {
    public enum Action: String, Sendable {
        case pause, resume
    }

    /// What the plan needs to know of a pool.
    public struct Pool: Sendable {
        public var name: PoolName
        public var opensMs: UnixMs = 0
        /// 0 if it never closes by itself.
        public var closesMs: UnixMs = 0
        public var isClosed = false
        /// A paused draw does not close, and gets the length of the pause back.
        public var isDraw = false
        /// The start of the pause that it is in, or was in when it closed.
        public var pausedMs: UnixMs?
        /// The end of its last finished pause; 0 if there is none.
        public var resumedMs: UnixMs = 0
        /// When it left the room; nil while it is there.
        public var leftMs: UnixMs?
        /// The rooms whose shows have paused it since it last ran.
        public var pausedIn: [Text64] = []
        /// The pools that it has replaced, if they were read.
        public var predecessors: [PoolName] = []
        /// False if the person who resumes the show may not resume or shift it.
        public var isInReach = true

        public init(_ name: PoolName) { self.name = name }
    }

    public enum Effect: String, Sendable {
        /// It is open, and gives nothing during the pause.
        case stops
        /// It has not opened, and will not during the pause.
        case held
        case continues
        /// Its opening has passed during the pause, so it opens at once.
        case opens
        /// It opens later, at its time.
        case waits
        /// All of its time has passed during the pause, so it has closed without opening.
        case lapsed
        /// It was open before the pause, and has closed during it.
        case ended
        /// It was taken out of the room while it was paused, so it is no longer wanted.
        case staysPaused = "stays-paused"
        /// Another paused show shares it, or it was paused by someone whose pause this person cannot end.
        case notYours = "not-yours"
        case unchanged
    }

    public struct Step: Sendable {
        public let pool: Pool
        public let effect: Effect
        /// The times after the shift.
        public let opensMs: UnixMs
        public let closesMs: UnixMs

        public var isShifted: Bool { opensMs != pool.opensMs || closesMs != pool.closesMs }
    }

    /// The rest of the evening: later times are not shifted. It is also the longest shift.
    public static let horizonMs: Int64 = 12 * 3_600_000

    /// The most pools in one room.
    public static let mostPools = RoomLimits.poolsPerRoom

    /// How far the clocks of a pool's node and its room's may differ.
    private static let skewMs: Int64 = 1_000

    private let action: Action
    private let shiftMs: Int64
    private let nowMs: UnixMs
    /// In the order of the pools. A closed pool has one only if the present pause has cost it time.
    public private(set) var steps: [Step] = []

    public init(_ action: Action, _ pools: [Pool], shiftMs: Int64, nowMs: UnixMs) {
        precondition((0...Self.horizonMs).contains(shiftMs))
        (self.action, self.shiftMs, self.nowMs) = (action, shiftMs, nowMs)
        let resumedMs = pools.map(\.resumedMs).max() ?? 0
        steps = pools.compactMap { $0.isClosed ? loss(of: $0, sinceMs: resumedMs) : step(for: $0) }
    }

    /// The shift, in whole minutes, after which no overdue pool is overdue, and the gaps between the
    /// pools are as planned. It is 0 if no pool is overdue.
    public var suggestedShiftMs: Int64 {
        let pools = steps.filter { [.opens, .waits, .continues].contains($0.effect) }.map(\.pool)
        let overdueMs = pools.filter { !hasBegun($0) && $0.opensMs <= nowMs }.map(\.opensMs).min()
        guard let overdueMs else { return 0 }
        // An earlier pause of a single pool is not the show's.
        let sinceMs = min(overdueMs, pools.compactMap(\.pausedMs).max() ?? nowMs)
        return min(((nowMs - sinceMs) / 60_000 + 1) * 60_000, Self.horizonMs)
    }

    private func hasBegun(_ pool: Pool) -> Bool { pool.opensMs <= pool.pausedMs ?? nowMs }

    private func step(for pool: Pool) -> Step {
        precondition(!pool.isClosed)
        var (opensMs, closesMs) = (pool.opensMs, pool.closesMs)
        func step(_ effect: Effect) -> Step {
            Step(pool: pool, effect: effect, opensMs: opensMs, closesMs: closesMs)
        }
        if let pausedMs = pool.pausedMs, let leftMs = pool.leftMs, pausedMs < leftMs {
            return step(.staysPaused)
        }
        guard pool.isInReach else { return step(pool.pausedMs == nil ? .unchanged : .notYours) }
        let endMs = nowMs + Self.horizonMs
        if hasBegun(pool) {
            guard action == .pause || pool.pausedMs != nil else { return step(.unchanged) }
            if !pool.isDraw, closesMs != 0, closesMs <= endMs { closesMs += shiftMs }
            return step(action == .pause ? .stops : .continues)
        }
        if opensMs <= endMs {
            opensMs += shiftMs
            if closesMs != 0, closesMs < .max - shiftMs { closesMs += shiftMs }
        }
        return step(action == .pause ? .held : opensMs <= nowMs ? .opens : .waits)
    }

    /// - Parameter sinceMs: when the show was last resumed, which has reported the earlier losses.
    private func loss(of pool: Pool, sinceMs: UnixMs) -> Step? {
        // A pool that staff have closed has left the room before its closing time.
        guard action == .resume, !pool.isDraw, let pausedMs = pool.pausedMs,
            pool.closesMs > max(pausedMs, sinceMs),
            pool.closesMs <= (pool.leftMs ?? nowMs) + Self.skewMs
        else { return nil }
        return Step(
            pool: pool, effect: hasBegun(pool) ? .ended : .lapsed, opensMs: pool.opensMs,
            closesMs: pool.closesMs)
    }
}
