import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// The state machine of rains and stock, for all shards of one core.
///
/// A pool's units lie in a treasury on its home shard, which allots them to slices on many shards.
/// Users take units from the slices. Each command decides, appends an entry to the `ShardLog`,
/// applies it and replies.
///
/// A grab is in `Rains/PoolMachine+Grab.swift`, a reservation in `Stock/PoolMachine+Orders.swift`,
/// and operators' commands are in `Operators/`.
public struct PoolMachine: ~Copyable {
    // The fields that every grab reads come first.
    let placement: Placement
    /// The pool that was looked up last. Under load, most requests are for the same pool.
    var lastPool = PoolKey(rawValue: 0)
    var lastPoolIndex = -1
    var plans = PlainList<GrabPlan>(capacity: Self.prefetchWindow)
    /// The rain slices of this core's shards.
    package var slices = SlotArray<RainSlice>(capacity: 64)
    /// Every pool that this core knows, wherever its home is.
    var pools = PoolTable()
    /// The next time at which a hold expires or a pool closes; stale while `holdsChanged` is true.
    var deadlineMs: UnixMs = .max
    var holdsChanged = false
    /// Set after a restore from a backup: see `skipOrdersAfterRestore`.
    package var orderSkip: ClosedRange<UInt64> = 0...0
    /// True while a message is unconfirmed, or a request waits for slices.
    var isUnconfirmed = false
    let configuration: PoolSettings

    /// The SKU slices and orders of each local shard.
    package var books = SlotArray<StockBook>(capacity: 64)
    /// The treasuries of pools whose home is here, and those of regions (branches).
    var treasuries: [Treasury] = []
    /// Operators' commands that wait for every slice: to confirm, to report, or to carry out a
    /// decision about quarantined units.
    var settling: [SettlingReply] = []
    var inquiries: [Inquiry] = []
    var decisions: [PendingDecision] = []
    /// At most one for each SKU. See `PoolMachine+Withdrawals.swift`.
    var withdrawals: [PendingWithdrawal] = []
    var nextInquiry: UInt64 = 1
    /// The pools that close by themselves, soonest first.
    var closings: [(timeMs: UnixMs, pool: PoolKey)] = []
    /// Messages for shards of this core. They are received before the step ends.
    var localFrames: [ShardMessage] = []
    var unconfirmed = Unconfirmed()
    /// Unused places in `slices` and `treasuries`.
    var freeSlices: [Int] = []
    var freeTreasuries: [Int] = []

    // The wait queues of slices that have run out of units: see `PoolMachine+WaitQueues.swift`.
    var tails: [Tail] = []
    var tailIndex: [SliceName: Int] = [:]
    var freeTails: [Int] = []
    /// The wait queues that hold a request, or whose slice contradicts a sold-out certificate.
    var activeTails: [Int] = []
    var waiterCount = 0
    var dryParts: [DryPart] = []
    var roundCount: UInt64 = 0
    /// The wait queues' next deadline, by the monotonic clock.
    var tailDueNs: UInt64 = .max
    /// When the request being retried was first queued.
    var waitingSinceNs: UInt64?
    /// True while queued requests are being retried.
    var isServing = false

    /// Filters for local rejection, built from the winners of remote slices. See
    /// `PoolMachine+LocalRejection.swift`.
    var doors = Doors()
    /// Filters of the winners of local slices. See `PoolMachine+Winners.swift`.
    var told = ToldWinners()
    /// Set while a request runs that the wallets have passed back. See `PoolMachine+Money.swift`.
    var resumed: (ticket: Ticket, verdict: Clearance.Verdict, outcome: Outcome?)?
    var archive: Archive
    var small: SmallRains
    var retired: Retired

    /// The number of grabs that are prefetched together before they are applied.
    static let prefetchWindow = 32
    /// The most orders of a shard that expire, and pools that close, in one step.
    static let expiriesPerStep = 256

    package init(_ settings: PoolSettings, _ log: borrowing ShardLog) {
        let count = log.shards.count
        configuration = settings
        placement = log.placement
        archive = Archive(shards: count, isOn: settings.isArchiving)
        small = SmallRains(settings.smallRains, shards: count)
        retired = Retired(shards: Array(repeating: RetiredNames(), count: count))
        for local in 0..<count {
            books.append(StockBook(shard: log.shards[local].id, touchLimit: settings.touchedOrders))
        }
    }

    /// The accepted requests that have no reply yet. Allocates.
    package var waiting: [Ticket] {
        settling.map(\.ticket) + inquiries.map(\.ticket) + decisions.map(\.ticket)
            + withdrawals.map(\.ticket) + tails.flatMap(\.tickets)
    }
}
