import Synchronization

/// The nodes that a Redis Cluster last listed, so that it is found again when the hosts of the URL
/// have failed.
///
/// Copies of a `RedisAddress` share one. It is a cache, so it does not affect their equality.
package final class KnownRedisNodes: Hashable, Sendable {
    private static let limit = 32

    private let nodes = Mutex<[RedisAddress.Endpoint]>([])

    package var endpoints: [RedisAddress.Endpoint] { nodes.withLock { $0 } }

    package func remember(_ endpoints: [RedisAddress.Endpoint]) {
        let kept = Array(endpoints.prefix(Self.limit))
        nodes.withLock { $0 = kept }
    }

    package static func == (one: KnownRedisNodes, other: KnownRedisNodes) -> Bool { true }

    package func hash(into hasher: inout Hasher) {}
}
