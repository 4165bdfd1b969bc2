import EdgeMachine
import EdgeTypes

/// One round of a slice's draw. It exists from its first entry until its entrants can win no more.
struct DrawRound: Sendable {
    let number: Int64
    let drawMs: UnixMs
    /// How many entrants are kept. It never changes, so that the bar for an entry only rises, and a
    /// late entry cannot get in where an early one with a better rank was turned away.
    let capacity: Int
    var entrants = RankedEntrants()

    /// The capacity for a round of so many units. The spare entrants take the place of winners who
    /// are passed over, and get the units that come back.
    static func capacity(units: Int64) -> Int { Int(max(2 * units, units + 16)) }

    /// True if an entrant of this rank would be kept.
    func admits(_ rank: UInt64) -> Bool {
        entrants.count < capacity || rank < entrants.worstRank ?? 0
    }
}

/// The draw of one slice, from its first entry until the slice closes.
struct SliceDraw: Sendable {
    /// Turns away most entries of a full round without a look at its entrants.
    struct Bar: Sendable {
        let drawMs: UnixMs
        let order: DrawOrder
        /// Only lower ranks are kept.
        let rank: UInt64
    }

    let name: SliceName
    /// When the first round began. It is kept here, because a change of `OPENS` may be on its way.
    let startMs: UnixMs
    /// Earlier rounds are being drawn, or have ended.
    var firstOpenRound: Int64 = 0
    /// True if the last round to be drawn may have turned users away, or has ended with entrants.
    var hadLosers = false
    /// In ascending order. There are several while a draw is late, or a sale keeps spare entrants.
    var rounds: [DrawRound] = []

    // Not durable.
    /// The shard's number among those of its core; −1 while the slot is free.
    var local: Int
    var bar: Bar?
    /// When the primary next has to look at it.
    var dueMs = UnixMs.max

    /// The round that takes entries at a time; at least `rule.rounds` after the last regular one.
    /// It never goes back, even if the shard's time does.
    func openRound(_ rule: DrawRule, nowMs: UnixMs) -> Int64 {
        max(rule.round(atMs: nowMs, startMs: startMs), firstOpenRound, rounds.last?.number ?? 0)
    }

    /// True if a free unit goes to an extra round, and not to the first user who asks.
    func needsExtraRound(_ rule: DrawRule) -> Bool {
        hadLosers && rounds.isEmpty && (rule.rounds..<DrawRule.roundLimit).contains(firstOpenRound)
    }

    var entryCount: Int { rounds.reduce(0) { $0 + $1.entrants.count } }
}
