import EdgeMachine

/// The state of a run's live room.
struct ShowProgress {
    /// What a message of the stage `show` asks of the loop that gets it.
    enum Errand: UInt8, BitwiseCopyable {
        /// One viewer's call at the loop that decides it, and its result.
        case call, result
        /// A read that viewers share, and its result.
        case read, readResult
        /// A gift at its giver's shard, and gathered gifts at the room's home.
        case payment, gifts
        /// A message that costs only its transport, with an acknowledgement or without.
        case query, note
        /// The room's events, from its home to a node and on to the node's other loops.
        case events
        /// A loop's own timers.
        case readsDue, roundDue, clock
    }

    struct Read: Hashable {
        let call: Audience.Call
        let pool: UInt16
        let isAtHome: Bool

        /// Its index in `Hub.reads`.
        var table: Int { isAtHome && call == .winners ? 1 : 0 }
    }

    /// One event loop's part in the room.
    struct Hub {
        /// The callers are slots of flights. Scans for winners have the second table, without bursts.
        var reads: [SharedReads<Read, UInt32>] = [SharedReads(), SharedReads(burst: 1)]
        var hasReadsTimer = false
        /// True while events wait for the next round of writes to the viewers.
        var hasEvents = false
        var roundStartNs: UInt64 = 0
        var nextRoundNs: UInt64 = 0
        var writesLeft = 0
        var likes = Pace()
        var gifts = Pace()
    }

    /// By loop; empty without a show.
    var hubs: [Hub] = []
    /// The loop that puts the room's messages in order.
    var home = 0
    var events = Pace()
    var giftEvents = Pace()
    var haveCountsChanged = false
    /// The grants that the room has announced.
    var announcedGrants: UInt64 = 0
    /// By node: when its store's thread may begin another batch.
    var batches: [Pace] = []
    var draws: UInt64 = 0
    var requests: [Audience.Call: ShowResult.Requests] = [:]
    /// True once the show has ended and the last call has timed out.
    var isOver = false
    /// When the store has the pools' rows so far, whatever the room adds later.
    var poolsStoredNs: UInt64 = 0
}

/// What became of the requests that a show's viewers sent besides their taps.
public struct ShowResult: Codable, Sendable {
    public struct Requests: Codable, Sendable {
        public var count = 0
        /// Those that got their result before the call's timeout.
        public var served = 0

        var unservedPart: Double { Double(count - served) / Double(max(count, 1)) }
    }

    public var requests: [String: Requests]
    /// The part of the show's time for which the loop of the room's home was busy.
    public var homeUtilisation: Double
    public var homeLongestWaitMs: Double

    /// That of the kind of request that fares worst.
    var unservedPart: Double { requests.values.map(\.unservedPart).max() ?? 0 }

    var sentence: String {
        let sent = requests.values.reduce(0) { $0 + $1.count }
        let missed = requests.filter { $0.value.unservedPart > 0 }.sorted { $0.key < $1.key }
            .map { "\(Text.percent($0.value.unservedPart)) of \($0.key)" }
        return "Viewers sent \(Text.count(sent, "request")) besides their taps. "
            + (missed.isEmpty ? "All were served." : "Unserved: \(missed.joined(separator: ", ")).")
            + " The loop of the room's home was \(Text.percent(homeUtilisation)) busy."
    }
}
