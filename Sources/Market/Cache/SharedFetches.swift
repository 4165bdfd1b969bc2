import Synchronization

/// Lets concurrent callers with the same key share one fetch, and its result or its error.
final class SharedFetches<Key: Hashable & Sendable, Value: Sendable>: Sendable {
    private let name: String
    private let limit = 10_000
    private let running = Mutex<[Key: Task<Value, any Error>]>([:])

    /// - Parameter name: what is fetched, for the error when too many fetches run.
    init(_ name: String) { self.name = name }

    /// A caller that is cancelled does not end the fetch, which others may be waiting for.
    func value(
        for key: Key, _ fetch: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        let task = try running.withLock { tasks in
            if let task = tasks[key] { return task }
            guard tasks.count < limit else {
                throw Unavailable(name, "\(limit) fetches are running")
            }
            let task = Task { try await self.run(key, fetch) }
            tasks[key] = task
            return task
        }
        return try await task.value
    }

    private func run(_ key: Key, _ fetch: () async throws -> Value) async throws -> Value {
        defer { running.withLock { $0[key] = nil } }
        return try await fetch()
    }
}
