import EdgeLedger
import EdgeReconciler
import EdgeTypes

/// Writes the totals of `RedisMirror` to a Redis Cluster, where each pool has a slot of its own.
///
/// Each pool's rows go in one script, and the marks move after all of those have succeeded. A part
/// is only replaced by a later one, so rows that arrive without their mark do no harm.
///
/// A primary can lose totals while the marks survive on another. Two checks notice that, and both
/// delete the marks, which makes the nodes reload everything from the store:
///
/// - A script that moves marks records the `RedisLayout.generation` that its node wrote to. After
///   a failover or a restart that differs from the current one, even if the node has died since.
/// - Pools that are listed in `RedisLayout.pools` must exist. This finds a flushed primary.
struct ClusterMirror {
    private typealias Rows = [(SliceRow, RedisMirror.PoolName)]

    /// What one script writes to one pool.
    private struct PoolWork {
        var pools: [MirroredPool] = []
        var shards: [(shard: RedisMirror.Shard, rows: Rows)] = []
    }

    /// How many listed pools one inspection looks for.
    private static let sample = 32
    private static let callsAtOnce = 200

    private let connection: any RedisLink
    private let layout: RedisLayout
    private let generation: String

    /// Nil unless the connection leads to a cluster.
    init?(_ connection: any RedisLink) {
        guard let generation = connection.layout.generation else { return nil }
        self.connection = connection
        self.generation = generation
        layout = connection.layout
    }

    /// - Parameter name: gives the name of every pool that has rows in `shards`.
    func send(
        _ pools: [MirroredPool], _ shards: [RedisMirror.Shard],
        name: (PoolKey) -> RedisMirror.PoolName?
    ) throws(RedisError) -> RedisMirror.Outcome {
        var outcome = RedisMirror.Outcome()
        // The script creates a missing hash, and cannot tell a new pool from a lost one.
        let written = pools.map { RedisKeys.pool($0.row.family, $0.row.name) }
        let wasLost = try resetIfMissing(try listed(written))
        let calls = calls(pools, shards, name)
        for start in stride(from: 0, to: calls.count, by: Self.callsAtOnce) {
            let end = min(start + Self.callsAtOnce, calls.count)
            for reply in try connection.run(Array(calls[start..<end])) { try outcome.add(reply) }
        }
        if !written.isEmpty {
            var command = RedisCommand("HSET", layout.pools)
            for key in written { command.append(contentsOf: RedisCommand(key, "1")) }
            try connection.call(command)
        }
        if wasLost || outcome.isDamaged {
            try connection.call("DEL", layout.marks)
            outcome.isDamaged = true
        } else if !shards.isEmpty {
            var arguments = RedisCommand("0", "\(shards.count)")
            for shard in shards { RedisMirror.encode(shard, rows: [], into: &arguments) }
            arguments.append(generation)
            try outcome.add(
                try connection.run(.mirror, keys: [layout.marks, layout.pools], arguments))
        }
        return outcome
    }

    /// Deletes the marks if the totals may lack something that they count.
    func inspect() throws(RedisError) {
        let replies = try connection.call([
            RedisCommand("HGETALL", layout.marks),
            RedisCommand("HRANDFIELD", layout.pools, "\(Self.sample)"),
        ])
        if layout.isOutdated(marks: replies[0]) { try connection.call("DEL", layout.marks) }
        _ = try resetIfMissing(replies[1].array.compactMap(\.text))
    }

    private func calls(
        _ pools: [MirroredPool], _ shards: [RedisMirror.Shard],
        _ name: (PoolKey) -> RedisMirror.PoolName?
    ) -> [RedisScriptCall] {
        var work: [String: PoolWork] = [:]
        for pool in pools {
            work[RedisKeys.pool(pool.row.family, pool.row.name), default: PoolWork()].pools
                .append(pool)
        }
        for shard in shards {
            var rows: [String: Rows] = [:]
            for row in shard.rows {
                guard let pool = name(row.key.pool) else { continue }
                rows[RedisKeys.pool(pool.family, pool.name), default: []].append((row, pool))
            }
            let unmarked = RedisMirror.Shard(
                shard: shard.shard, from: nil, to: shard.to, mark: nil, rows: [])
            for (key, rows) in rows {
                work[key, default: PoolWork()].shards.append((unmarked, rows))
            }
        }
        return work.map { key, work in
            var arguments = RedisCommand("\(work.pools.count)")
            for pool in work.pools { RedisMirror.encode(pool, into: &arguments) }
            arguments.append(work.shards.count)
            for (shard, rows) in work.shards {
                RedisMirror.encode(shard, rows: rows, into: &arguments)
            }
            return RedisScriptCall(.mirror, keys: [key, layout.parts(of: key)], arguments)
        }
    }

    /// Returns those of the pools that were written before.
    private func listed(_ keys: [String]) throws(RedisError) -> [String] {
        guard !keys.isEmpty else { return [] }
        var command = RedisCommand("HMGET", layout.pools)
        for key in keys { command.append(key) }
        let replies = try connection.call(command).array
        return zip(keys, replies).filter { $0.1 != .null }.map { $0.0 }
    }

    /// - Returns: whether one of the pools was missing, and the marks were deleted.
    private func resetIfMissing(_ keys: [String]) throws(RedisError) -> Bool {
        let replies = try connection.call(keys.map { RedisCommand("EXISTS", $0) })
        let missing = zip(keys, replies).filter { $0.1.integer == 0 }.map { $0.0 }
        guard !missing.isEmpty else { return false }
        // In this order, so that the loss is found again if the node dies in between.
        try connection.call("DEL", layout.marks)
        var command = RedisCommand("HDEL", layout.pools)
        for key in missing { command.append(key) }
        try connection.call(command)
        return true
    }
}
