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
/// A grab is in `Rains/PoolMachine+Grab.swift`, and a reservation in `Stock/PoolMachine+Orders.swift`.
/// Treasuries, draws, operators' commands and retirement have types of their own, which never call
/// the machine; it coordinates them. The folder's `README.md` shows the parts.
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
    var pools: PoolTable
    /// The next time at which a hold expires or a pool closes; stale while `holdsChanged` is true.
    var deadlineMs: UnixMs = .max
    var holdsChanged = false
    /// Set after a restore from a backup: see `skipOrdersAfterRestore`.
    package var orderSkip: ClosedRange<UInt64> = 0...0
    /// What this process has found on the shards that have skipped numbers for that reason.
    package var restoredPools: [RestoredPool] = []
    /// True until `recover` has settled a data directory that is a copy. No pool resumes meanwhile.
    package var isCopy = false
    let configuration: PoolSettings

    /// The SKU slices and orders of each local shard.
    package var books = SlotArray<StockBook>(capacity: 64)
    /// The local shards that have had a slice of a SKU, in ascending order. Only they have holds.
    var stockShards: [Int] = []
    var closings = ClosingTimes()
    var outages: Outages
    /// The shards whose holds are being shortened, each with the next order to look at.
    var holdScans: [(local: Int, position: Int)] = []
    /// Holds one grab that is run again with its verdict, so that this allocates nothing.
    var judgedGrab: RequestBatch?
    /// Unused places in `slices`.
    var freeSlices: [Int] = []
    /// Set while a request runs that the wallets have passed back. See `PoolMachine+Money.swift`.
    var resumed: (ticket: Ticket, verdict: Clearance.Verdict, outcome: Outcome?)?

    // Each of these owns its state, and gets the tables that it needs as arguments.
    var messenger: PoolMessenger
    var treasuries: Treasuries
    var queues = WaitQueues()
    var commands: PendingCommands
    let planner: SlicePlanner
    var rejections: RejectionFilters
    var winners: WinnersFilters
    var archive: Archive
    var retired: RetiredPools
    var retirement: SliceRetirement
    var small: SmallRains
    var soldOutRains: SoldOutRains
    var draws = Draws()
    var drawLeader: DrawLeader
    /// By local shard.
    var groups: [ShardGroups]
    /// No group's period ends before this time.
    var periodsDueMs = UnixMs.max
    /// By local shard: the named prize whose record is in the log, while its claim is not.
    var unclaimedPrizes: [PrizeGrant?]
    /// By local shard. Some of the orders may have ended.
    var releases: [[ReleasedOrder]]
    /// No released order is due before this time.
    var releasesDueMs = UnixMs.max
    /// The bans that a draw applies to its entrants. Nothing is drawn while it is nil.
    package var bans: AccessList?
    /// The notices of this step's winners of draws, for the caller to deliver.
    package var notices: [WinnerNotice] = []
    private let passing = PassedByAddress()

    /// The number of grabs that are prefetched together before they are applied.
    static let prefetchWindow = 32
    /// The most orders of a shard that expire, and pools that close, in one step.
    static let expiriesPerStep = 256

    package init(_ settings: PoolSettings, _ log: borrowing ShardLog) {
        let count = log.shards.count
        configuration = settings
        placement = log.placement
        pools = PoolTable(log.placement)
        messenger = PoolMessenger(settings, log.placement)
        soldOutRains = SoldOutRains(delayMs: settings.closeSoldOutAfterMs)
        outages = Outages(shards: count)
        treasuries = Treasuries(settings, log.placement)
        commands = PendingCommands(settings)
        planner = SlicePlanner(settings)
        rejections = RejectionFilters(settings, log.placement)
        winners = WinnersFilters(settings, log.placement)
        archive = Archive(settings, shards: count)
        retired = RetiredPools(shards: count)
        retirement = SliceRetirement(settings, log.placement)
        drawLeader = DrawLeader(settings)
        groups = Array(repeating: ShardGroups(), count: count)
        releases = Array(repeating: [], count: count)
        unclaimedPrizes = Array(repeating: nil, count: count)
        small = SmallRains(settings.smallRains, shards: count)
        for local in 0..<count {
            books.append(StockBook(shard: log.shards[local].id, touchLimit: settings.touchedOrders))
        }
    }

    /// The accepted requests that have no reply yet. Allocates.
    package var waiting: [Ticket] { commands.tickets + queues.tickets }
}
