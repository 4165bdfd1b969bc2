import Foundation

extension StoreURL {
    private static let backgroundTurn = NSRecursiveLock()

    /// Runs a background job that opens its own connection and closes it again.
    ///
    /// On a database server, the jobs of a process take turns, so that their connections do not add up.
    /// Blocks until the job before has ended.
    public func inBackgroundTurn<T>(_ job: () throws -> T) rethrows -> T {
        guard case .mysql = self else { return try job() }
        return try Self.backgroundTurn.withLock(job)
    }
}
