import EdgeReplica
import EdgeServer
import EdgeTypes
import Logging

extension NodeOptions {
    /// Raises `newestProtocol` to the cluster's floor, and to the oldest protocol that this release speaks.
    ///
    /// - Throws: if this executable is older than the floor.
    mutating func raiseProtocol(to floor: UInt16, _ log: Logger) throws {
        if newestProtocol < ProtocolVersion.oldestPeer {
            log.warning(
                "--protocol \(newestProtocol) counts as \(ProtocolVersion.oldestPeer), because this release speaks no older one; remove it, or DOWNPOUR_PROTOCOL"
            )
            newestProtocol = ProtocolVersion.oldestPeer
        }
        guard let own = SpokenVersions.ownProtocol(cap: newestProtocol, floor: floor) else {
            throw ClusterError(description: ReplicaEvent.Reason.belowFloor(floor).text)
        }
        guard own != newestProtocol else { return }
        log.warning(
            "--protocol \(newestProtocol) is ignored, because the upgrade to protocol \(floor) is finished; remove it, or DOWNPOUR_PROTOCOL"
        )
        newestProtocol = own
    }
}
