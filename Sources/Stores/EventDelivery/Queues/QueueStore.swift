import EdgeTypes

/// What the delivery of events needs of the store. Its methods block, so they run on other threads.
///
/// For each queue and shard, the store says one thing: every event up to the *position* is finished,
/// except those that have a row among the retries. Each transaction keeps that true, so it also holds
/// in every backup and replica of the store.
package protocol QueueStore: AnyObject {
    /// All groups, and the sinks that have terms, after the changes that `upkeep` calls for.
    func catalog(_ upkeep: CatalogUpkeep) throws -> [QueueTerms]

    /// Reads the shards' cursors as of one moment; nil if the queue's terms are no longer these.
    func load(_ terms: QueueTerms, shards: [ShardID]) throws -> [StoredCursor]?

    /// Makes the changes for which `CursorSave.applies`, in one transaction.
    ///
    /// - Returns: the shards whose changes were made; nil if the queue's terms are no longer these.
    func save(_ terms: QueueTerms, _ saves: [CursorSave], nowMs: UnixMs) throws -> [ShardID]?

    func fetch(_ terms: QueueTerms, _ fetch: EventFetch) throws -> FetchedEvents

    /// The `waiting` and `lagMs` of the events in some ranges.
    func unread(_ terms: QueueTerms, in ranges: [EntryRange], nowMs: UnixMs) throws -> QueueStanding
}

/// What a node knows when it reads the list of queues.
package struct CatalogUpkeep: Sendable {
    /// Settled terms that the store has had. It gets them back unless it has a later revision, which
    /// a dropped group has too. A sink that is missing is left to the nodes that send it.
    package var known: [QueueTerms] = []
    /// True if the node writes wins to the outbox.
    package var writesWins = false

    package init() {}
}

/// The entries of one shard that follow `after`, up to `last`.
package struct EntryRange: Equatable, Sendable {
    package var shard: ShardID
    package var after: UInt64
    package var last: UInt64
    /// The claims that follow this entry count as events; nil if none do.
    package var winsAfter: UInt64?

    package init(shard: ShardID, after: UInt64, last: UInt64, winsAfter: UInt64? = nil) {
        precondition(after <= last)
        self.shard = shard
        self.after = after
        self.last = last
        self.winsAfter = winsAfter
    }

    package var count: Int { Int(last - after) }

    /// The part whose claims count as events; nil if it is empty.
    package var ofWins: EntryRange? {
        guard let winsAfter, max(after, winsAfter) < last else { return nil }
        return EntryRange(shard: shard, after: max(after, winsAfter), last: last)
    }
}

/// A queue's place in one shard, as the store has it.
package struct StoredCursor: Sendable {
    package var shard: ShardID
    package var position: UInt64 = 0
    /// As in `EntryRange`. It means nothing unless the queue reads claims.
    package var winsAfter: UInt64 = 0
    package var watermark: UInt64 = 0
    /// The retries and dead letters.
    package var rows: [(sequence: UInt64, event: OpenEvent)] = []

    package init(shard: ShardID) { self.shard = shard }
}

/// Moves a position, and changes the rows behind it.
package struct CursorSave: Sendable {
    package struct Row: Sendable {
        package let sequence: UInt64
        package let event: OpenEvent
        /// The text of a new row, if the ring has it. Otherwise the store copies its own.
        package let text: QueuedEvent?
    }

    package var shard: ShardID
    package var from: UInt64
    package var to: UInt64
    /// Those after `from` are new.
    package var rows: [Row]
    /// The rows to delete.
    package var finished: [UInt64]

    /// False if another primary has moved the position, or if the store has gone back. A position
    /// beyond the watermark would skip events, because a restore issues those ids again.
    package func applies(position: UInt64, watermark: UInt64) -> Bool {
        position == from && to <= watermark
    }
}

/// Asks for events that the ring does not have.
package struct EventFetch: Sendable {
    package static let count = 2_000
    package static let bytes = 2 << 20

    /// They are read in this order, until there are `count` events or `bytes` of text.
    package var ranges: [EntryRange]
    /// The entries of open events whose texts are needed.
    package var entries: [Int64]
}

package struct FetchedEvents: Sendable {
    /// The ranges, each cut to the part that was read completely, with its wanted events in order.
    package var parts: [(range: EntryRange, events: [QueuedEvent])] = []
    /// The events of `EventFetch.entries` that the store has.
    package var texts: [QueuedEvent] = []
    /// Of every shard that was asked about. They are read first.
    package var watermarks: [ShardID: UInt64] = [:]

    package init() {}
}
