/// The timers of the delivery of events, in milliseconds.
enum EventPace {
    /// How often leases and retries are looked at.
    static let tickMs: Int64 = 100
    /// How often a node that knows a queue reads the store's list of them.
    static let catalogMs: Int64 = 3_000

    /// A reader's node repeats its interest this often, and trusts a reply for twice as long.
    static let renewalMs: Int64 = 2_000
    static let watcherMs: Int64 = 6_000
    /// How long a read waits for a silent node before it goes on with the others.
    static let peerPatienceMs: Int64 = 1_000
    /// How long a short page waits for the events of other nodes.
    static let fillingMs: Int64 = 200
    /// How long a busy queue's new events gather after a page that took all there were. A page costs
    /// as much as dozens of its events.
    static let gatherMs: Int64 = 3
    /// The least time over which a queue's deliveries are counted, to tell whether it is busy.
    static let rateMs: Int64 = 20
    /// How long a node holds back the first pages of a queue, until it has loaded all its shards.
    static let openingMs: Int64 = 1_000
    /// How long a page that is late can still be used.
    static let pullMs: Int64 = 10_000
    /// How long an acknowledgement waits for its shard to have a primary.
    static let settleMs: Int64 = 3_000

    /// How long a read waits for a call of the store, beyond its own wait.
    static let storePatienceMs: Int64 = 3_000
    static let storeRetryMs: Int64 = 500
    static let longestPauseMs: Int64 = 3_000
    /// How long a text from the store is used. An erasure changes it there.
    static let textMs: Int64 = 2_000

    /// How long progress waits to be saved: that of wanted events, and at least the passing of others.
    static let saveMs: Int64 = 500
    static let idleSaveMs: Int64 = 5_000
    /// A node saves one position that has only passed unwanted events in this time, whatever the number
    /// of queues and shards. It can save up time for a burst.
    static let idlePositionMs: Int64 = 100
    static let idleBurstMs: Int64 = 200_000
    /// A first delivery gets a row in the store once it has taken this long.
    static let longLeaseMs: Int64 = 1_500
    /// How often the backups are sent the cursors that have changed, and all of them.
    static let shareMs: Int64 = 200
    static let shareAllMs: Int64 = 5_000
    /// How long a new primary waits for the old one's last cursors.
    static let handoverMs: Int64 = 300
    /// A sink's sender that has been silent for this long is gone.
    static let senderMs: Int64 = 3_000
}
