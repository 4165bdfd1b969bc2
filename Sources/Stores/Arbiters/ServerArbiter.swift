import EdgeCluster
import EdgeReconciler
import Foundation

/// An arbiter whose server or file a copy can replace. Operators inspect and accept it.
public protocol ServerArbiter: Arbiter {
    /// Describes the server that replies, whether or not it was accepted.
    func standing() throws(StoreError) -> ArbiterStanding
}

extension MySQLArbiter: ServerArbiter {}
extension EtcdArbiter: ServerArbiter {}
extension SQLiteArbiter: ServerArbiter {}

extension ArbiterPosition {
    /// The position after an acceptance at this moment.
    func acceptedNow() -> ArbiterPosition {
        accepted(nowMs: Int64(Date().timeIntervalSince1970 * 1_000))
    }
}
