import NIOCore

extension EventLoopFuture {
    /// Where a socket cannot be bound, the error says which address it was.
    package func naming(_ host: String, _ port: Int) -> EventLoopFuture<Value> {
        flatMapErrorThrowing { error in
            guard let error = error as? IOError else { throw error }
            throw IOError(errnoCode: error.errnoCode, reason: "cannot listen on \(host):\(port)")
        }
    }
}
