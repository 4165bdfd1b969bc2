import EdgeCluster
import EdgeCore
import EdgeServer
import EdgeTypes
import NIOCore
import NodeBasics

/// A node's time, and how the shards that it serves stand to it.
package struct ClockReport: Sendable {
    package let status: ClockStatus
    package let shards: ShardTimes
    /// False while some node of the cluster speaks a protocol without the record for that.
    package let canSetShardsBack: Bool
}

extension NodeRunner {
    package func clockReport() async throws -> ClockReport {
        var shards = ShardTimes()
        for loop in loops { shards.add(try await loop.readShardTimes().get()) }
        let spoken = try await loops[0].readSpokenProtocol().get()
        return ClockReport(
            status: shared.time.status, shards: shards,
            canSetShardsBack: spoken >= ProtocolVersion.clocks)
    }
}

extension CoreLoop where Core == EdgeNode {
    fileprivate func readSpokenProtocol() -> EventLoopFuture<UInt16> {
        eventLoop.submit { [unowned self] in core.spoken }
    }
}
