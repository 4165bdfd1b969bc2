import EdgeJournal
public import EdgeLedger
public import EdgeTypes

/// What a reconciler is doing, for gauges and health.
public struct ReconcilerStatus: Sendable {
    public enum State: String, Sendable {
        /// Not started.
        case idle
        /// Everything committed is in the store, or on its way.
        case running
        /// The store or the journal failed: it tries again, and lag grows.
        case failing
        case stopped
    }

    public var state = State.idle
    /// Committed entries that the store does not have yet.
    public var lagEntries: UInt64 = 0
    /// Age of the oldest of them, ms; 0 without lag.
    public var lagMs: Int64 = 0
    /// Since when it lags, Unix ms; nil: it does not. While the store is silent `lagMs` stands still.
    public var laggingSinceMs: Int64?
    /// What failed last, and when (Unix ms). Stays after it has recovered.
    public var lastError: String?
    public var lastErrorMs: Int64 = 0
    /// Failures since the last time that all went well.
    public var consecutiveFailures = 0
    public var breaker = CircuitBreaker.State.closed
    /// True if the last failure was that the store could not be reached.
    public var isUnreachable = false
    /// True once the store has rejected a batch with `StoreError.writerForgotten`.
    public var isWriterForgotten = false
    /// What is wrong now; nil: nothing.
    public var currentError: String? { consecutiveFailures > 0 ? lastError : nil }
    /// True if the last failure will not pass without an operator.
    public var needsOperator = false
    /// That failure, once it has been repeated; nil otherwise.
    public var lastingError: String? { needsOperator && consecutiveFailures > 2 ? lastError : nil }
    public var failures: UInt64 = 0
    public var appliedEntries: UInt64 = 0
    public var appliedBatches: UInt64 = 0
    /// How often the store was found to be behind what it had said.
    public var wentBack: UInt64 = 0
    /// Shards of which the store lacks entries that are in no journal here: it was restored to before
    /// this node had them. They wait; all others go on.
    public var incompleteShards: Set<ShardID> = []
    /// Where the store is, as of the last batch.
    public var watermarks = WatermarkTable()
    /// The database server's connections, counted about once a minute; nil for SQLite.
    public var connections: StoreConnections?
    /// What is wrong with that server's own replication, as of the same time.
    public var replicationWarnings: [String] = []
    /// How long the reconciler's current step has been running; 0 between steps.
    public var stepMs: Int64 = 0
    /// Nil for SQLite, and until the first proof has begun.
    public var proof: StoreProofStatus?

    public init() {}

    /// The entries of a shard up to this one are in the store, so other copies of them may be freed.
    public func provedSequence(of shard: ShardID) -> UInt64 {
        min(watermarks[shard].sequence, proof?.proved[shard] ?? .max)
    }
}

/// How a reconciler paces itself.
public struct ReconcilerConfiguration: Sendable {
    /// Most entries of one transaction: the memory it holds, 130 bytes a claim, more for
    /// others. Few reach it unless the store lags; then a page of the file is written once for
    /// many claims (1,024 shards: 1.6 µs of CPU a claim, against 2.9 at 16,384).
    public var batchEntries = 65_536
    /// While a backlog lasts, a batch takes up to so many times more records of domains. A wallet's
    /// row and the pages of its postings are then written once for more transfers.
    public var recordGrowth = 1
    /// A batch grows only after one that took less than this, and shrinks after one that took three
    /// times as long: other writers wait for its locks.
    public var growthMs: Int64 = 700
    /// From one batch to the next it takes at least so long, so that the store syncs its disk for
    /// many entries at once. One that follows a full batch goes at once.
    public var gatherMs = 100
    /// Without wake-ups it looks for entries as often.
    public var pollMs = 250
    /// Without anything to apply it compares the store's watermarks with its own as often: a store
    /// that was restored, or a replica that was promoted too early, is fed again.
    public var verifyMs = 5_000
    /// How often that comparison covers all shards. In between it reads only those served here, as long
    /// as they are where they should be. Clusters raise it, so that their reads do not grow with nodes
    /// times shards.
    public var verifyAllMs: Int64 = 0
    /// First and longest wait after a failure; doubled each time, the last half of it random.
    public var firstBackoffMs = 50
    public var longestBackoffMs = 5_000

    public init() {}

    /// The time from the start of a batch to the start of the next: up to five times `gatherMs`.
    ///
    /// A batch locks and writes several rows for each of its shards, however few entries a shard has.
    /// So the busier the node is, the longer its batches gather.
    public func intervalMs(afterEntries entries: UInt64) -> Int {
        gatherMs + gatherMs * Int(min(entries, 1_600)) / 400
    }
}
