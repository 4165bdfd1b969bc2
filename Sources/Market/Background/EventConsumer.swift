import DownpourClient
import Logging

/// Reads the edge's events in one consumer group that all copies share.
///
/// An event's handlers run in the transaction that records its id, so they take effect once
/// although the edge delivers at least once. Events may arrive out of order.
struct EventConsumer: Sendable {
    typealias Handler = @Sendable (Event, any Connection) throws -> Void

    private static let memoryMs = 30 * MarketClock.dayMs

    let platform: Platform
    /// By the type of event.
    let handlers: [String: [Handler]]

    private var group: String { "market-\(platform.databaseID)" }

    /// Handles one page. An event that fails is not acknowledged, and comes again after its lease.
    func consumePage() async throws {
        let events = try await platform.edge.call(
            .eventsRead(
                group, count: 100, wait: .seconds(1), lease: .milliseconds(platform.leaseMs)))
        var handled: [String] = []
        for event in events {
            platform.edge.apply(event)
            do {
                try await handle(event)
                handled.append(event.id)
            } catch {
                if error is Unavailable || Task.isCancelled { throw error }
                platform.log.error(
                    "event failed and will come again",
                    metadata: ["id": "\(event.id)", "type": "\(event.type)", "error": "\(error)"])
            }
        }
        if !handled.isEmpty { try await platform.edge.call(.eventsAck(group, ids: handled)) }
    }

    private func handle(_ event: Event) async throws {
        guard let handlers = handlers[event.type] else { return }
        // An edge that was restored from a backup may give a new event an id that was used before.
        let key = "\(event.id)@\(event.time ?? "")"
        try await platform.database.write { db in
            guard
                try db.insertIfNew(
                    "INSERT INTO market_events VALUES (\(key), \(MarketClock.systemMs))")
            else { return }
            for handler in handlers { try handler(event, db) }
        }
    }

    func forgetOldEvents() async throws {
        let cutoffMs = MarketClock.systemMs - Self.memoryMs
        try await platform.database.write {
            try $0.execute("DELETE FROM market_events WHERE seen_ms < \(cutoffMs)")
        }
    }
}
