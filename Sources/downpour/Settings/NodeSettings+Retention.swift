import EdgeServer
import NodeRuntime
import RedisSync

extension NodeSettings {
    package static func closingIntervalMs(_ text: String) throws -> Int64 {
        let intervalMs = try durationMs(text)
        guard (1_000...31 * 86_400_000).contains(intervalMs) else {
            throw Complaint("expected 1s to 31d")
        }
        return intervalMs
    }

    func takeRetention(_ options: inout NodeOptions) throws {
        func retentionMs(_ text: String) throws -> Int64? {
            if text == "off" { return nil }
            let durationMs = try Self.durationMs(text)
            guard (1_000...36_500 * 86_400_000).contains(durationMs) else {
                throw Complaint("expected 1s to 36500d, or off")
            }
            return durationMs
        }
        // Otherwise the stream's acknowledgements prune the outbox.
        if !options.redisSettings.hasEventStream { options.outboxRetentionMs = 7 * 86_400_000 }
        try take("event-retention") {
            options.retention.eventsMs = try retentionMs($0)
            options.outboxRetentionMs = nil
        }
        try take("ledger-retention") { options.retention.ledgerMs = try retentionMs($0) }
        try take("timer-retention") { options.retention.timersMs = try retentionMs($0) }
        try take("closing-interval") {
            options.retention.closingIntervalMs = try Self.closingIntervalMs($0)
        }
        try take("ledger-exports") {
            guard !$0.isEmpty else { throw Complaint("expected a directory") }
            options.retention.exportDirectory = $0
        }
    }
}
