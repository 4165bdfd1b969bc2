import EdgeLedger
import EdgeReconciler
import EdgeTypes

/// An event on its way to a consumer group or a sink.
package struct QueuedEvent: Sendable {
    /// The reason of an event that is among the retries although it has not failed.
    package static let waitingReason = "waits for a reply, or for an earlier event of its subject"
    /// The reason of an event that a group has passed, and that none of its readers has taken yet.
    package static let asideReason = "waits for a reader that takes its type"
    /// The reason of an event whose first delivery takes so long that the position has passed it.
    package static let leasedReason = "is with its first reader"
    package static let lapseReason = "not acknowledged within its lease"

    package let entry: Int64
    package let type: String
    package let subject: String
    package let timeMs: UnixMs
    /// The CloudEvent.
    package var json: String
    /// True if it comes from the table of retries, and not from the outbox.
    package var isRetry = false
    /// True if it has never failed.
    package var isNew = true
    /// Failed attempts of any kind. They lengthen the wait for the next one.
    package var attempts = 0
    /// Failed attempts that count towards a dead letter.
    package var rejections = 0
    /// Why a retry has last failed.
    package var reason = ""
    /// When a retry is due; nil for a dead letter.
    package var dueMs: UnixMs?

    package init(entry: Int64, type: String, subject: String, timeMs: UnixMs, json: String) {
        self.entry = entry
        self.type = type
        self.subject = subject
        self.timeMs = timeMs
        self.json = json
    }

    package var shard: ShardID { EntryID.shard(of: entry) }
    package var sequence: UInt64 { EntryID.sequence(of: entry) }
    package var id: String { EventRow.name(of: entry) }
    var isWin: Bool { type == EventType.rainClaimed.rawValue }
}

extension QueuedEvent {
    package init(_ row: EventRow) {
        self.init(
            entry: row.id, type: row.type, subject: row.subject.description, timeMs: row.timeMs,
            json: CloudEvent.json(row))
    }
}

/// What a sink has to send next.
package struct SinkPage: Sendable {
    package var retries: [QueuedEvent] = []
    /// Events behind the sink's positions, in order within each track.
    package var fresh: [QueuedEvent] = []
    /// True if the events of a subject must be sent in order. `retries` is then in that order.
    package var keepsOrder = false
    /// Subjects whose fresh events must wait for a retry that is not in this page.
    package var heldSubjects: Set<String> = []
    /// The partitions that the sender holds.
    package var partitions: Partitions = []
    /// True if nothing was read, because the partitions have just changed.
    package var isSkipped = false
    /// True if some retries are left out, because their texts are still being read.
    package var isPartial = false
    /// The positions behind which the page was read.
    package var starts: [Track: UInt64] = [:]

    package init(keepsOrder: Bool, partitions: Partitions) {
        self.keepsOrder = keepsOrder
        self.partitions = partitions
    }

    /// The track of a fresh event.
    func track(of event: QueuedEvent) -> Track {
        let wins = Track(event.shard, isOfWins: true)
        return event.isWin && starts[wins] != nil ? wins : Track(event.shard)
    }
}

/// What became of a page's events.
package struct QueueProgress: Sendable {
    package struct Failure: Sendable {
        package let event: QueuedEvent
        package let reason: String
        package let dueMs: UnixMs
        /// True if the event has used up its deliveries.
        package let isFinal: Bool

        package init(_ event: QueuedEvent, reason: String, dueMs: UnixMs, isFinal: Bool) {
            self.event = event
            self.reason = reason
            self.dueMs = dueMs
            self.isFinal = isFinal
        }
    }

    package var positions: [Track: UInt64] = [:]
    /// Entries of retries that were delivered.
    package var finished: [Int64] = []
    package var failures: [Failure] = []
    /// Entries whose failures turned out to be an outage; those that are dead letters are revived.
    package var revived: [Int64] = []

    package init() {}

    package var isEmpty: Bool { positions.isEmpty && finished.isEmpty && failures.isEmpty }
}

/// The state of a sink, which its sender shares with the other nodes.
package struct SinkHealth: Equatable, Sendable {
    /// The breaker's failures in a row, and the last of them.
    package var failures = 0
    package var error: String?
    /// The age of the oldest event that is neither delivered nor a dead letter.
    package var lagMs: Int64 = 0
    package var retrying: Int64 = 0
    package var deadLetters: Int64 = 0

    package init() {}
}
