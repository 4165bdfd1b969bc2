import EdgeStores
import EdgeTypes
import EventDelivery
import Foundation
import RedisSync

/// A sink as its first sender last showed it to `downpour outbox`.
package struct SinkRow: Sendable {
    static let selectAll = """
        SELECT name, sender, renewed_at, failures, last_error, lag_ms, retrying, dead
        FROM sinks ORDER BY name
        """

    package let name: String
    package let sender: String?
    package let renewedMs: UnixMs
    package var health = SinkHealth()

    init(_ row: any SQLRow) {
        name = row.text(0)
        sender = row.text(1).isEmpty ? nil : row.text(1)
        renewedMs = row.integer(2)
        health.failures = Int(row.integer(3))
        health.error = row.textOrNil(4)
        health.lagMs = row.integer(5)
        health.retrying = row.integer(6)
        health.deadLetters = row.integer(7)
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
    /// When the event happened. If its text does not say, the time of its last failure.
    package var happenedMs: UnixMs {
        let fields = (try? JSONSerialization.jsonObject(with: Data(event.utf8))) as? [String: Any]
        let format = Date.ISO8601FormatStyle(includingFractionalSeconds: true)
        let happened = (fields?["time"] as? String).flatMap { try? format.parse($0) }
        return happened.map { UnixMs($0.timeIntervalSince1970 * 1_000) } ?? timeMs
    }

    package init(_ letter: DeadLetter) {
        self.init(
            id: letter.id, group: letter.group, deliveries: letter.deliveries,
            reason: letter.reason, timeMs: letter.timeMs, event: letter.event, isInStore: false)
    }
}
