import DownpourClient
import Logging

/// Reads the edge's events in one consumer group that all copies share.
///
/// An event's handlers run in the transaction that records its id, so they take effect once
/// although the edge delivers at least once. Events may arrive out of order.
struct EventConsumer: Sendable {
    typealias Handler = @Sendable ([Event], any Connection) throws -> Void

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
        for event in events { platform.edge.apply(event) }
        var handled: [String] = []
        for (type, batch) in Dictionary(grouping: events, by: \.type) {
            // One event's failure must not hold back the others, so they are then tried one by one.
            if batch.count > 1, (try? await handle(batch, of: type)) != nil {
                handled += batch.map(\.id)
                continue
            }
            for event in batch {
                do {
                    try await handle([event], of: type)
                    handled.append(event.id)
                } catch {
                    if error is Unavailable || Task.isCancelled { throw error }
                    platform.log.error(
                        "event failed and will come again",
                        metadata: ["id": "\(event.id)", "type": "\(type)", "error": "\(error)"])
                }
            }
        }
        if !handled.isEmpty { try await platform.edge.call(.eventsAck(group, ids: handled)) }
    }

    /// Handles events of one type in one transaction.
    private func handle(_ events: [Event], of type: String) async throws {
        guard let handlers = handlers[type] else { return }
        try await platform.database.write { db in
            let new =
                try Self.recordIfAllNew(events, in: db)
                ? events : events.filter { try Self.recordIfAllNew([$0], in: db) }
            guard !new.isEmpty else { return }
            for handler in handlers { try handler(new, db) }
        }
    }

    private static func recordIfAllNew(_ events: [Event], in db: any Connection) throws -> Bool {
        let nowMs = MarketClock.systemMs
        let rows = events.map { event -> SQL in
            // An edge that was restored from a backup may give a new event an id that was used before.
            let key = "\(event.id)@\(event.time ?? "")"
            return "(\(key), \(nowMs))"
        }
        return try db.insertIfNew("INSERT INTO market_events VALUES \(SQL.joined(rows, by: ", "))")
    }

    func forgetOldEvents() async throws {
        let cutoffMs = MarketClock.systemMs - Self.memoryMs
        try await platform.database.write {
            try $0.execute("DELETE FROM market_events WHERE seen_ms < \(cutoffMs)")
        }
    }
}
