import EdgeCore
import EdgeTypes

extension CoreReplicas {
    /// Sends a message for each shard while a node may run 0.9.0, which reads no
    /// `BusMessage.positions`.
    ///
    /// - Returns: false if all nodes read that, and nothing was sent.
    func sendForProtocol26(_ acknowledgement: Acknowledgement) -> Bool {
        guard host.withCore({ $0.spoken }) < 27 else { return false }
        for position in acknowledgement.positions {
            host.send(position.message, position.shard, to: acknowledgement.primary)
        }
        return true
    }
}
