import EdgeTypes

/// A node's cursors of one queue, with the sets of shards that need some work.
///
/// A group or sink that gets wins has a second queue for them. Readers know only of the first.
final class QueueState {
    /// A node whose readers want to know when there are events.
    struct Watcher {
        let node: Int
        let interest: ReaderInterest
        var untilMs: Int64
        var told: Supply
    }

    /// One kind of call of the store, of which a queue has at most one in progress.
    struct Job {
        /// When the call in progress was asked for.
        var sinceMs: Int64?
        /// Set by a failure, until a call succeeds.
        var retryAtMs: Int64?

        func mayBegin(nowMs: Int64) -> Bool { sinceMs == nil && retryAtMs ?? 0 <= nowMs }

        /// True if readers should not wait for it.
        func isStuck(nowMs: Int64) -> Bool {
            retryAtMs != nil || sinceMs.map { nowMs - $0 > EventPace.storePatienceMs } == true
        }

        mutating func end(succeeded: Bool, nowMs: Int64) {
            (sinceMs, retryAtMs) = (nil, succeeded ? nil : nowMs + EventPace.storeRetryMs)
        }
    }

    /// Measures how many new events a second the queue's readers get.
    struct Rate {
        private(set) var perSecond = 0
        private var count = 0
        private var sinceMs = Int64.min / 2

        mutating func note(_ events: Int, nowMs: Int64) {
            count += events
            guard nowMs - sinceMs >= EventPace.rateMs else { return }
            (perSecond, count, sinceMs) = (1_000 * count / Int(nowMs - sinceMs), 0, nowMs)
        }
    }

    var terms: QueueTerms
    var wins: QueueState?
    private weak var first: QueueState?
    /// The types that it takes from the ring: those of its terms that this node's store has too.
    var ringTypes: EventTypes = []
    let addedMs: Int64
    var isDropped = false
    private(set) var cursors: [ShardID: QueueCursor] = [:]
    /// Only the first queue has them.
    var watchers: [Watcher] = []

    // Of the shards that this node leads: those whose next event is at hand, or only in the store;
    // those that cannot be used yet, or have open events, or have `fetched` events.
    var available = ShardSet()
    var behind = ShardSet()
    var unusable = ShardSet()
    var opened = ShardSet()
    var buffered = ShardSet()
    // The shards whose cursors are to be read from the store, written to it, or sent to the backups.
    var unloaded = ShardSet()
    var unsaved = ShardSet()
    var unshared = ShardSet()
    /// The shards whose cursors have only passed unwanted events, and since when some have.
    var skimmed = ShardSet()
    var skimmedSinceMs: Int64?

    /// The texts of open events that the ring lacks, and the entries of those still to be read.
    var texts: [Int64: (event: QueuedEvent, atMs: Int64)] = [:]
    var wantedTexts: Set<Int64> = []

    /// Loads and saves take turns, since a load must not see half of what the cursors know.
    var syncing = Job()
    var fetching = Job()
    /// When the next save is due; nil if nothing waits for one.
    var saveAtMs: Int64?
    /// Set while new events gather for the next page.
    var gathersUntilMs: Int64?
    var rate = Rate()
    var passedOverMs = Int64.min / 2
    /// Shards take turns, and so do failed events and new ones, and the two queues.
    var nextShard: ShardID = 0
    var nextFetchedShard: ShardID = 0
    var failedGoFirst = false
    var winsGoFirst = false
    /// True while the dispatcher has to look at the queue's watchers and jobs.
    var needsTurn = false
    var hasNewsForPeers = false

    init(_ terms: QueueTerms, nowMs: Int64, first: QueueState? = nil) {
        self.terms = terms
        self.first = first
        addedMs = nowMs
    }

    /// The first queue of its group or sink.
    var main: QueueState { first ?? self }
    /// Of a first queue: itself, and the second one.
    var parts: [QueueState] { wins.map { [self, $0] } ?? [self] }

    /// False if these readers take only the types of the other queue, so that this one waits for others.
    func serves(_ interest: ReaderInterest) -> Bool {
        terms.wins != .ownQueue || interest.takes?.isDisjoint(with: terms.ownTypes) != true
    }

    func cursor(_ shard: ShardID) -> QueueCursor {
        if let cursor = cursors[shard] { return cursor }
        let cursor = QueueCursor(shard)
        cursors[shard] = cursor
        return cursor
    }

    /// The events that were read from the store, and not delivered yet.
    var bufferedCount: Int {
        buffered.all.reduce(0) { $0 + (cursor($1).fetched?.events.count ?? 0) }
    }

    var deadCount: Int { cursors.values.reduce(0) { $0 + ($1.isLoaded ? $1.deadCount : 0) } }

    /// The types that the queue gets and these readers do not take.
    func otherTypes(_ interest: ReaderInterest) -> EventTypes {
        interest.takes.map { terms.ownTypes.subtracting($0) } ?? []
    }

    /// How many new events these readers may get.
    func room(for interest: ReaderInterest, deadLimit: Int) -> Int {
        var (live, aside) = (0, 0)
        for shard in opened.all {
            let cursor = cursor(shard)
            live += cursor.liveCount - cursor.asideCount
            aside += cursor.asideCount
        }
        let asideRoom = max(deadLimit, QueueLimits.open) - aside
        return min(QueueLimits.open - live, otherTypes(interest).isEmpty ? .max : asideRoom)
    }

    func save(byMs dueMs: Int64) { saveAtMs = min(saveAtMs ?? .max, dueMs) }
}
