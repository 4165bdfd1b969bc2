import EdgeMachine
import Rooms

/// The state of a run's live room.
struct ShowProgress {
    /// What a message of the stage `show` asks of the loop that gets it.
    enum Errand: UInt8, BitwiseCopyable {
        /// One viewer's call at the loop that decides it, and its result.
        case call, result
        /// A read that viewers share, and its result.
        case read, readResult
        /// Either of them at its node's relay.
        case callAtRelay, readAtRelay
        /// A relay's counts and subscribers, and the home's reply.
        case report, status
        /// A gift at its giver's shard, and a record of gathered gifts.
        case payment, gifts
        /// A small request, a turn's entries for a backup, and the acknowledgement of either.
        case query, copy, note
        /// The room's events, from its home to a node and on to the node's other loops.
        case events
        /// A loop's own timers.
        case readsDue, handoverDue, departureDue, giftsDue, giftEventDue, batchDue, roundDue, clock
    }

    struct Read: Hashable {
        let call: Audience.Call
        let pool: UInt16
        let isAtHome: Bool

        var isRelayed: Bool { !isAtHome && call.readsRoom }

        /// Its place in `Hub.readers`. A pool has only one kind of read.
        var index: Int {
            2 * (call.readsPool ? Audience.Call.count + Int(pool) : call.index) + (isAtHome ? 1 : 0)
        }

        /// Its place in `Hub.reads`.
        var table: Int { isAtHome ? (call == .winners ? 2 : 0) : (call.readsRoom ? 0 : 1) }
    }

    /// The flights that wait for the reply to a message, and those that wait for the next message.
    struct Callers {
        var asked = FlightQueue()
        var waiting = FlightQueue()
    }

    /// One kind of call of one phone, which is known by its loop and its number there.
    struct Caller: Hashable {
        let loop: UInt16
        let number: UInt32
        let call: Audience.Call
    }

    /// One event loop's part in the room.
    struct Hub {
        var viewers = 0
        /// Those of them who have come from a lost node.
        var returned = 0
        /// With the pace of rooms, with `ReadPace`, and with that but no bursts. Only the first waiting
        /// caller is added, which saves the others a lookup.
        var reads: [SharedReads<Read, Void>]
        var readers: [Callers]
        var readsDueNs = UInt64.max
        /// The reads that wait for the next handover.
        var postponed: [Read] = []
        /// What waits for the next round of writes to the viewers; nil if nothing does.
        var pendingBytes: Int?
        var round: (startNs: UInt64, bytes: Int, writeNs: UInt64) = (0, 0, 0)
        var nextRoundNs: UInt64 = 0
        var writesLeft = 0
        var link = PhoneLink()

        init(_ scenario: CapacityScenario) {
            let ms = ReadPace.intervalMs(nodes: scenario.nodes)
            reads = [
                SharedReads(), SharedReads(intervalMs: ms), SharedReads(intervalMs: ms, burst: 1),
            ]
            readers = Array(
                repeating: Callers(), count: 2 * (Audience.Call.count + scenario.pools.count))
        }
    }

    struct Relay {
        var gathered = FlightQueue()
        var subscribers = Callers()
        var chat = Allowance()
        var departureNs = UInt64.max
        var reportedNs: UInt64 = 0
        var hasNewCounts = false
        var isAwaitingStatus = false

        mutating func beginReport(atNs: UInt64) {
            precondition(subscribers.asked.count == 0)
            subscribers = Callers(asked: subscribers.waiting)
            (reportedNs, hasNewCounts, isAwaitingStatus) = (atNs, false, true)
        }
    }

    /// The gifts that one shard has paid and not passed on.
    struct Gifts {
        var count = 0
        var dueNs = UInt64.max
        /// The earliest flush while the room is not crowded.
        var nextFlushNs: UInt64 = 0
    }

    static let settings = RoomSettings()

    /// By loop, by node and by shard; empty without a show.
    var hubs: [Hub] = []
    var relays: [Relay] = []
    var gifts: [Gifts] = []
    /// Of all hubs.
    var viewers = 0
    /// The loop that puts the room's messages in order, and those of the two wallets that gifts go to.
    var home = 0
    var hostLoop = 0
    var platformLoop = 0
    var lostHomes: [Int] = []
    var beat = RoomBeat()
    var callRate = RateMeter(nowMs: 0)
    var giftRate = RateMeter(nowMs: 0)
    /// The chat messages, and the bytes, that all viewers get.
    var sample = Allowance()
    var budget = Allowance()
    var batchBytes = 0
    var batchSentNs: UInt64 = 0
    var batchDueNs = UInt64.max
    var unshownGifts = 0
    var nextGiftEventNs: UInt64 = 0
    var haveCountsChanged = false
    /// A backup's work for the current turn's entries; nil if the turn has logged none.
    var copyNs: UInt64?
    /// The shed calls that wait to be sent again, until that time. It is never iterated.
    var held: [Caller: (slot: UInt32, untilNs: UInt64)] = [:]
    var chatOverShare = 0
    var chatForLostHome = 0
    var giftFlushes = 0
    /// By node: when its store's thread may begin another batch.
    var batches: [Pace] = []
    var draws: UInt64 = 0
    /// By `Call.index`. Phones repeat their calls by the clock, so the part of one carries over.
    var dueCalls = Array(repeating: 0.5, count: Audience.Call.count)
    var requests = Array(repeating: ShowResult.Requests(), count: Audience.Call.count)
    /// True once the show has ended and the last call has timed out.
    var isOver = false
    /// When the store has the pools' rows so far, whatever the room adds later.
    var poolsStoredNs: UInt64 = 0

    mutating func log(copyNs ns: UInt64) { copyNs = (copyNs ?? 0) + ns }

    /// A backup's own loop takes over the room and the two wallets, and serves them before its phones.
    mutating func handOver(from lost: Int, to heir: Int) {
        if home == lost {
            lostHomes.append(lost)
            home = heir
        }
        if hostLoop == lost { hostLoop = heir }
        if platformLoop == lost { platformLoop = heir }
    }
}

extension ShowProgress.Read {
    init(of message: InFlight, isAtHome: Bool) {
        guard let call = message.call else { preconditionFailure("a read has lost its call") }
        self.init(call: call, pool: message.pool, isAtHome: isAtHome)
    }
}

extension Int64 {
    /// The rooms' rules count milliseconds, and a run counts nanoseconds.
    var msInNs: UInt64 { UInt64(self) * 1_000_000 }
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
    /// Chat messages that nodes shed because they exceeded their share of the room's chat.
    public var chatOverShare: Int
    /// Chat messages that phones had to send again, because no backup had replaced a lost home yet.
    public var chatForLostHome: Int
    /// How often a shard passed its gifts on.
    public var giftFlushes: Int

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
