import EdgeReconciler
import EventQueues
import RedisSync
import Sinks

extension NodeSettings {
    /// Settings of Redis Streams that apply to Kafka and webhooks too.
    static let retryNames = ["event-deliveries", "event-backoff"]

    func sinkOptions() throws -> SinkOptions {
        var sinks = SinkOptions()
        let shared = try redisSettings()
        sinks.retries = shared.retries
        try take("event-deliveries") { _ in sinks.limitsDeliveries = true }
        sinks.deadLimit = shared.deadLimit
        try takeSink("kafka-brokers") { sinks.kafka = try KafkaOptions(brokers: $0) }
        try takeSink("webhooks") { sinks.webhooks = try Webhook.parse($0) }

        let kafka: String? = sinks.kafka == nil ? "--kafka-brokers" : nil
        try takeSink("kafka-topic", lacks: kafka) { try sinks.kafka?.setTopic($0) }
        try takeSink("kafka-properties", lacks: kafka) { try sinks.kafka?.setProperties($0) }
        try takeSink("kafka-events", lacks: kafka) { sinks.kafka?.filter = try EventFilter($0) }

        let webhooks: String? = sinks.webhooks.isEmpty ? "DOWNPOUR_WEBHOOKS" : nil
        try takeSink("webhook-concurrency", lacks: webhooks) {
            sinks.webhookConcurrency = try Self.integer($0, 1...64)
        }

        let either: String? = sinks.isEmpty ? "--kafka-brokers or DOWNPOUR_WEBHOOKS" : nil
        try takeSink("sink-timeout", lacks: either) {
            sinks.timeoutMs = try Self.durationMs($0)
            guard (100...300_000).contains(sinks.timeoutMs) else {
                throw Complaint("expected 100ms to 5m")
            }
        }
        try takeSink("sink-start", lacks: either) {
            guard ["next", "oldest"].contains($0) else {
                throw Complaint("expected next or oldest")
            }
            sinks.startsWithOldest = $0 == "oldest"
        }
        return sinks
    }

    /// - Parameter missing: a setting that this one needs, and that is not set.
    private func takeSink(
        _ name: String, lacks missing: String? = nil, _ body: (String) throws -> Void
    ) throws {
        try take(name) { text in
            if let missing { throw Complaint("needs \(missing); set that, or remove \(name)") }
            do { try body(text) } catch let problem as SinkOptions.Problem {
                throw Complaint(problem.description)
            } catch let problem as EventFilter.UnknownType {
                throw Complaint(problem.description)
            }
        }
    }
}
