/// How pauses and the host have moved the rounds of a draw.
public struct DrawClock: BitwiseCopyable, Hashable, Sendable {
    /// The bounds of a stored shift, which keep sums of times from overflowing.
    public static let shiftsMs: ClosedRange<Int64> = -(1 << 56)...(1 << 56)

    /// How much later than planned the rounds end. It is negative after an early draw.
    public var shiftMs: Int64
    /// When the current pause began; 0 while the clock runs.
    public var pausedAtMs: UnixMs
    /// True once a pause has stopped a round. The pool then never serves in order of arrival.
    public var wasStopped: Bool

    public init(shiftMs: Int64 = 0, pausedAtMs: UnixMs = 0, wasStopped: Bool = false) {
        (self.shiftMs, self.pausedAtMs, self.wasStopped) = (shiftMs, pausedAtMs, wasStopped)
    }

    public var isValid: Bool {
        Self.shiftsMs.contains(shiftMs) && Self.shiftsMs.contains(pausedAtMs)
    }

    /// How long the current pause has lasted, counting only the time after the draw's start.
    public func stoppedMs(startMs: UnixMs, nowMs: UnixMs) -> Int64 {
        pausedAtMs == 0 ? 0 : max(0, nowMs - max(pausedAtMs, startMs))
    }
}

/// How far a region's draw has come. Its treasury decides it, and its slices follow.
public struct DrawProgress: Hashable, Sendable {
    public enum Phase: UInt8, BitwiseCopyable, Comparable, Sendable {
        case entering
        /// The round takes no more entries, and its ranks are not decided yet.
        case sealed
        case drawing
        /// The last round is over, and its losers are the waiting list.
        case drawn
        /// Units are left, but no eligible entrant is. The next entry begins an extra round.
        case awaitingExtraRound
        /// Units are left, but no eligible entrant is, so users are served in order of arrival.
        case inOrderOfArrival
        /// The pool is closing, and nothing more is drawn.
        case ended

        public static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
    }

    /// The current round, counted from 0.
    public var round: Int64 = 0
    public var phase = Phase.entering
    /// The region's own addition to the pool's `DrawClock`, after an outage or for an extra round.
    public var delayMs: Int64 = 0
    /// The salt of the round's lots. Zero before `drawing`, and if the creator chose the seed.
    public var salt = Bits256.zero

    public init() {}

    public var isValid: Bool {
        (0..<DrawRule.roundLimit).contains(round) && DrawClock.shiftsMs.contains(delayMs)
    }

    /// True while units go to the entrants of `round`.
    public var awardsUnits: Bool { phase == .drawing || phase == .drawn }

    public func isAfter(_ other: Self) -> Bool {
        if phase == .ended || other.phase == .ended { return other.phase != .ended }
        return (round, phase) > (other.round, other.phase)
    }

    /// The round that takes entries; nil if none does.
    public func openRound(_ rule: DrawRule) -> Int64? {
        switch phase {
        case .entering: round
        case .sealed, .drawing: round + 1 < rule.rounds ? round + 1 : nil
        case .awaitingExtraRound: round + 1
        case .drawn, .inOrderOfArrival, .ended: nil
        }
    }
}

/// A treasury's query to a slice, which replies with a `DrawTally` once it has acted on `progress`.
public struct DrawPoll: Hashable, Sendable {
    /// Identifies the poll; never 0.
    public var id: UInt64
    public var progress: DrawProgress
    /// True if the slice must leave out the entrants who may not win, which takes a scan.
    public var countsEligible: Bool

    public init(id: UInt64, progress: DrawProgress, countsEligible: Bool) {
        (self.id, self.progress, self.countsEligible) = (id, progress, countsEligible)
    }
}

/// A slice's reply to a `DrawPoll`.
public struct DrawTally: Hashable, Sendable {
    /// The poll's id; 0 if the slice asks to be polled.
    public var poll: UInt64
    public var progress: DrawProgress
    /// The entrants who may still win.
    public var entrants: UInt32 = 0
    /// True if the slice holds units that the round could give away.
    public var hasUnits = false
    /// True if no user has entered the sealed round. Always false before
    /// protocol 22.
    public var wasEmpty = false
    /// The numbers of the slice's last allotment and return.
    public var creditNumber: UInt32 = 0
    public var returnNumber: UInt32 = 0

    public init(poll: UInt64, progress: DrawProgress) {
        (self.poll, self.progress) = (poll, progress)
    }
}

/// What `INFO` shows of the draw of one slice, or of several.
public struct DrawStanding: BitwiseCopyable, Hashable, Sendable {
    public var round: UInt32
    public var phase: DrawProgress.Phase
    public var entrants: Int64
    /// The end of the round that takes entries; 0 if none does.
    public var drawsAtMs: UnixMs

    public init(round: UInt32, phase: DrawProgress.Phase, entrants: Int64, drawsAtMs: UnixMs) {
        (self.round, self.phase, self.entrants, self.drawsAtMs) = (
            round, phase, entrants, drawsAtMs
        )
    }

    /// The earliest round that is not drawn yet, or else the latest one, with all its entrants.
    public func merged(with other: Self) -> Self {
        let isFirst =
            min(phase, other.phase) >= .drawn
            ? round > other.round
            : max(phase, other.phase) >= .drawn
                ? phase < other.phase : (round, phase) < (other.round, other.phase)
        var merged = isFirst ? self : other
        if round == other.round { merged.entrants = entrants + other.entrants }
        return merged
    }
}
