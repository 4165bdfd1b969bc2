import Synchronization

/// Tells a waiting route that its client has closed the connection, or its own side of it.
final class ClientDeparture: Sendable {
    @TaskLocal static var current: ClientDeparture?

    /// A connection's requests are served one at a time.
    private let state = Mutex<(hasLeft: Bool, cancel: (@Sendable () -> Void)?)>((false, nil))

    func note() {
        let cancel = state.withLock {
            $0.hasLeft = true
            return $0.cancel.take()
        }
        cancel?()
    }

    /// Runs some work in a task that is cancelled once the current request's client has left.
    static func cancelling<Result: Sendable>(_ work: @escaping @Sendable () async -> Result) async
        -> Result
    {
        let task = Task(operation: work)
        let hasLeft = current?.state.withLock {
            $0.cancel = { task.cancel() }
            return $0.hasLeft
        }
        if hasLeft == true { task.cancel() }
        defer { current?.state.withLock { $0.cancel = nil } }
        return await task.value
    }
}
