import EdgeStores
import EdgeTypes
import EventDelivery
import RedisSync

/// One of a sink's seats. Only seat 0, the row of `sinks`, has the lag and the counts.
package struct SinkRow: Sendable {
    static let select = """
        SELECT name, sender, beat, renewed_at, failures, last_error, lag_ms, retrying, dead, 0
        FROM sinks
        """

    package let name: String
    package let seat: Int
    /// The node that has the seat.
    package let sender: String?
    /// Changes whenever the seat is taken, renewed or released.
    package let beat: Int64
    package let renewedMs: UnixMs
    package var health = SinkHealth()
}

extension SinkRow {
    /// The seat of a sender that has announced itself to the other nodes.
    package init(_ sender: SinkSender) {
        self.init(
            name: sender.sink, seat: sender.seat ?? 0, sender: sender.node, beat: sender.beat,
            renewedMs: 0, health: sender.health)
    }

    package init(vacant seat: Int, of sink: String) {
        self.init(name: sink, seat: seat, sender: nil, beat: 0, renewedMs: 0)
    }

    init(_ row: any SQLRow) {
        name = row.text(0)
        seat = Int(row.integer(9))
        sender = row.text(1).isEmpty ? nil : row.text(1)
        beat = row.integer(2)
        renewedMs = row.integer(3)
        health.failures = Int(row.integer(4))
        health.error = row.textOrNil(5)
        health.lagMs = row.integer(6)
        health.retrying = row.integer(7)
        health.deadLetters = row.integer(8)
    }
}

/// A dead letter or a retry, as `downpour outbox` lists it.
package struct ListedLetter: Sendable {
    package let id: String
    /// The name of the sink or the consumer group.
    package let group: String
    package let deliveries: Int
    package let reason: String
    package let timeMs: UnixMs
    /// The CloudEvent.
    package let event: String
    /// False for a letter in Redis.
    package let isInStore: Bool
}

extension ListedLetter {
    package init(_ letter: DeadLetter) {
        self.init(
            id: letter.id, group: letter.group, deliveries: letter.deliveries,
            reason: letter.reason, timeMs: letter.timeMs, event: letter.event, isInStore: false)
    }
}
