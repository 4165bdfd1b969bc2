import Authentication
import EdgeCluster
import EdgeMemory
import EdgeTypes

/// What a balancer needs to find a user's node. A phone sends it back as the query of its URLs.
/// Nodes never read its value, so a false one costs only a hop.
struct RouteHint {
    let shard: ShardID
    /// The key of the user's region; 0 if the token names none.
    let region: UInt32

    init(_ caller: TokenClaims, shards: Int) {
        shard = PoolUser(caller.user, text: caller.text.flatMap { UserText($0) }).shard(of: shards)
        region = caller.region
    }

    /// Writes `shard=17`, and `&region=hangzhou` if that is one of the cluster's several regions.
    func write(_ layout: @autoclosure () -> ClusterLayout?, to sink: inout ByteSink) {
        sink.append("shard=")
        sink.append(decimal: UInt64(shard))
        guard region != 0, let regions = layout()?.regions, regions.count > 1,
            let name = regions.first(where: { $0.key == region })?.share.name
        else { return }
        sink.append("&region=")
        for index in 0..<Int(name.count) { sink.append(byte: name.byte(index)) }
    }
}
