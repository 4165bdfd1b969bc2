/// The names of the keys that differ between a single Redis and a Redis Cluster.
///
/// On a cluster the keys of one script must share a slot. Keys that users read keep their names,
/// and the keys that change together with one of them carry its name as their hash tag. That gives
/// one slot for the events, one for the invalidations and the marks, and one for each pool.
package struct RedisLayout: Hashable, Sendable {
    /// Identifies the cluster's primaries and their replication histories, so it changes with
    /// every failover or restart. Nil on a single Redis.
    package let generation: String?

    package static let single = RedisLayout(generation: nil)

    package init(generation: String?) { self.generation = generation }

    package var isCluster: Bool { generation != nil }

    package var groups: String { tagged(RedisKeys.groups, RedisKeys.events) }
    package var published: String { tagged(RedisKeys.published, RedisKeys.events) }
    /// Replaces `published` while the stream is off, so that no event counts as published.
    package var skipped: String { tagged("downpour:skipped", RedisKeys.events) }
    package var trimmed: String { tagged(RedisKeys.trimmed, RedisKeys.events) }
    package var kept: String { tagged(RedisKeys.kept, RedisKeys.events) }
    /// On a cluster, `downpour:dead` is a copy of this stream: see `DeadLetterCopy`.
    package var dead: String { tagged(RedisKeys.dead, RedisKeys.events) }

    package var marks: String { tagged(RedisKeys.marks, RedisKeys.invalidations) }
    package var pools: String { tagged(RedisKeys.pools, RedisKeys.invalidations) }
    package var delayed: String { tagged(RedisKeys.delayed, RedisKeys.invalidations) }
    package var floors: String { tagged(RedisKeys.floors, RedisKeys.invalidations) }

    package func invalidated(_ subject: String) -> String {
        tagged(RedisKeys.invalidated + subject, RedisKeys.invalidations)
    }

    /// The hash of each slice's part of a pool's totals.
    ///
    /// - Parameter pool: the key of the totals, from `RedisKeys.pool`.
    package func parts(of pool: String) -> String {
        "downpour:parts:" + (isCluster ? "{\(pool)}" : String(pool.dropFirst("downpour:".count)))
    }

    /// Whether a cluster's marks were moved by a node that wrote to other primaries than the
    /// current ones. The totals may then lack writes that the marks count.
    package func isOutdated(marks: RedisValue) -> Bool {
        guard let generation else { return false }
        return marks.pairs.keys.contains {
            $0.hasPrefix("generation:") && $0 != "generation:" + generation
        }
    }

    private func tagged(_ key: String, _ tag: String) -> String {
        isCluster ? "\(key):{\(tag)}" : key
    }
}
