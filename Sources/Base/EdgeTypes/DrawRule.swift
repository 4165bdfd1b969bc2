/// How a pool gives its units away by lot: in rounds of equal length, from its opening.
public struct DrawRule: BitwiseCopyable, Hashable, Sendable {
    public static let mostRounds: Int64 = 10_000
    /// Every round's number is below this limit, so extra rounds cannot go on for ever.
    public static let roundLimit: Int64 = 1_000_000
    /// Without `keepsEveryEntry`, a slice needs this many units in each round to give its entrants
    /// even chances.
    public static let unitsPerSlice: Int64 = 100
    /// The most units that one slice draws in a round.
    public static let mostUnitsPerSlice: Int64 = 10_000_000

    public var roundMs: Int64
    public var rounds: Int64
    /// The time of the pool's creation, which its home sets. No round begins before it.
    public var createdMs: UnixMs = 0
    /// False for a draw created before protocol 21. Its slices keep only their
    /// best entrants, and each draws a fixed share by its own clock.
    public var keepsEveryEntry = false

    public init(roundMs: Int64, rounds: Int64 = 1) {
        self.roundMs = roundMs
        self.rounds = rounds
    }

    /// When the first round begins.
    public func startMs(_ terms: PoolTerms) -> UnixMs { max(terms.opensMs, createdMs) }

    /// When a round ends and is drawn. Rounds count from 0.
    public func drawMs(of round: Int64, startMs: UnixMs) -> UnixMs {
        startMs + (round + 1) * roundMs
    }

    /// When a round ends, after pauses and the host's changes. A paused round counts as resumed
    /// now.
    public func drawMs(of round: Int64, _ control: PoolControl, nowMs: UnixMs) -> UnixMs {
        let startMs = startMs(control.terms)
        return drawMs(of: round, startMs: startMs) + control.drawClock.shiftMs
            + control.drawClock.stoppedMs(startMs: startMs, nowMs: nowMs)
    }

    /// The byte that precedes a rule in journals and snapshots, where 0 stands for no rule.
    public var formatTag: UInt8 { keepsEveryEntry ? 2 : 1 }

    public func lastDrawMs(startMs: UnixMs) -> UnixMs { startMs + rounds * roundMs }

    /// The end of an extra round that begins at `timeMs`. It is never after the pool closes.
    ///
    /// An extra round lasts at most 10 s, unless it replaces a round that no user has entered and
    /// no pause has stopped.
    public func extraDrawMs(from timeMs: UnixMs, _ control: PoolControl) -> UnixMs {
        let isRepeated = keepsEveryEntry && !control.drawClock.wasStopped
        let endMs = timeMs + (isRepeated ? roundMs : min(roundMs, 10_000))
        return control.terms.closesMs == 0 ? endMs : min(endMs, control.terms.closesMs)
    }

    /// The round that is open at a time; `rounds` after the last one.
    public func round(atMs timeMs: UnixMs, startMs: UnixMs) -> Int64 {
        min(rounds, max(0, timeMs - startMs) / roundMs)
    }

    /// How many of a slice's units are kept for the rounds after this one.
    public func kept(of units: Int64, after round: Int64) -> Int64 {
        units - units * min(round + 1, rounds) / rounds
    }

    public func mostSlices(units: Int64) -> Int64 { max(1, units / rounds / Self.unitsPerSlice) }

    /// Why a pool with this many units cannot have this draw; nil if it can.
    public func problem(units: Int64, durability: Durability?) -> PoolProblem? {
        guard roundMs != 0 else {
            return PoolProblem(.draw, .required, "ROUNDS needs DRAW, the length of a round")
        }
        guard (1_000...Limits.holdMs).contains(roundMs) else {
            let most = Limits.holdMs / 1_000
            return PoolProblem(
                .draw, .outOfRange, least: 1, most: most, "DRAW must be 1 to \(most) seconds")
        }
        let most = min(units, Self.mostRounds)
        guard rounds >= 1, rounds <= most else {
            return PoolProblem(
                .rounds, .outOfRange, least: 1, most: most,
                "ROUNDS must be 1 to \(most), not \(rounds); each round needs a unit")
        }
        guard durability != .memory else {
            return PoolProblem(
                .durability, .conflict, "a draw needs DURABILITY journal or replicated")
        }
        return (0...(1 << 53)).contains(createdMs)
            ? nil : PoolProblem("a draw has an impossible time")
    }
}

/// The group whose limits and slices a pool shares.
public struct GroupLink: Hashable, Sendable {
    public var name: String
    /// Distinguishes the group from an earlier one of the same name; 0 until the group's home has
    /// filled it in.
    public var generation: Int64

    public init(name: String, generation: Int64 = 0) {
        self.name = name
        self.generation = generation
    }
}
