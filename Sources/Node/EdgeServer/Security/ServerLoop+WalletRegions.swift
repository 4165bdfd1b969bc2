import EdgeMachine
import EdgeTypes
import Logging
import NodeBasics

extension ServerLoop {
    private static let unknownRegionLog = LogPacer()

    /// Counts and logs a verified token whose `wallet_region` the cluster does not have.
    ///
    /// The user stays signed in. Only requests that need the wallet fail: falling back to `user:ID`
    /// would let a retry pay twice, on a node that does know the region.
    final func noteWalletRegion(_ region: HomeRegion?) {
        guard let region, !knownRegions.contains(region) else { return }
        statistics.unknownWalletRegions &+= 1
        guard Self.unknownRegionLog.admits(nowMs: nowMs) else { return }
        shared.settings.log?.warning(
            "a token's wallet_region is not a region of this cluster; its user cannot pay or win",
            metadata: ["region": "\(region)"])
    }
}
