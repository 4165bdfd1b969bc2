import EdgeLedger
import EdgeTypes

/// Leaves room for the other users of a Redis, by the rules of `RedisMemory`.
extension RedisCycle {
    /// What this node has done in the current minute while Redis was tight.
    struct TightMinute {
        var startMs: Int64?
        /// Each leaves a key that expires after about a minute.
        var invalidations = 0
        var warnings: Set<String> = []
    }

    static let pauseWarning =
        "Redis has used \(RedisMemory.tightPercent) % of its maxmemory, so events wait in the store; "
        + "let consumers acknowledge theirs, raise maxmemory, "
        + "or set DOWNPOUR_EVENT_STREAM=off if no service reads \(RedisKeys.events)"

    /// Repeats a warning at most once a minute.
    mutating func warn(_ text: String) {
        if minute.warnings.insert(text).inserted { settings.warn(text) }
    }

    func streamCapacity(length: Int) -> Int {
        min(settings.streamLimit, memory?.streamCapacity(length: length) ?? .max)
    }

    /// How many events are worth reading from the outbox now.
    mutating func roomForEvents(_ connection: any RedisLink) throws -> Int {
        memory = try connection.memory()
        guard settings.hasEventStream, memory != nil else { return .max }
        let length = Int(try connection.call("XLEN", RedisKeys.events).integer ?? 0)
        return max(0, streamCapacity(length: length) - length)
    }

    /// The invalidations themselves if Redis has room for them, or else one for each of their shards.
    mutating func affordable(_ items: [Invalidations.Item]) -> [Invalidations.Item] {
        guard let memory, memory.isNearlyFull else { return items }
        if minute.invalidations + items.count <= memory.reservedEntries / settings.nodeCount {
            minute.invalidations += items.count
            return items
        }
        // Only the keys of orders grow with the crowd.
        let orders = items.filter(\.isOrder)
        if orders.isEmpty { return items }
        warn(
            "Redis has used \(RedisMemory.nearlyFullPercent) % of its maxmemory, "
                + "so changed orders are invalidated as shard:N; raise maxmemory")
        let marks = Dictionary(orders.flatMap(\.versions).map { ($0.shard, $0.mark) }) {
            Self.isLater($0, $1) ? $0 : $1
        }
        let shards = marks.sorted { $0.key < $1.key }.map {
            Invalidations.Item(shard: $0.key, mark: $0.value)
        }
        return items.filter { !$0.isOrder } + shards
    }
}
