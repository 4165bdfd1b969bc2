import EdgeReconciler

/// An arbiter on a server, which a copy can replace. Operators inspect and accept it.
public protocol ServerArbiter: Arbiter {
    /// Describes the server that replies, whether or not it was accepted.
    func standing() throws(StoreError) -> ArbiterStanding
}

extension MySQLArbiter: ServerArbiter {}
extension EtcdArbiter: ServerArbiter {}
