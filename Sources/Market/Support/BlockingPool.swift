import NIOPosix
import Synchronization

/// Threads for calls that block, such as those of C libraries, with a limit on the wait queue.
final class BlockingPool: Sendable {
    private let name: String
    private let threads: NIOThreadPool
    private let limit: Int
    private let admitted = Atomic(0)

    /// - Parameters:
    ///   - name: what the calls use, for the error when the queue is full.
    ///   - limit: the most calls that may run or wait.
    init(_ name: String, threads count: Int, limit: Int = 1_024) {
        self.name = name
        self.limit = limit
        threads = NIOThreadPool(numberOfThreads: count)
        threads.start()
    }

    deinit { threads.shutdownGracefully { _ in } }

    /// - Throws: `Unavailable` if the queue is full.
    func run<Value: Sendable>(_ body: @escaping @Sendable () throws -> Value) async throws -> Value
    {
        defer { admitted.subtract(1, ordering: .relaxed) }
        guard admitted.add(1, ordering: .relaxed).newValue <= limit else {
            throw Unavailable(name, "\(limit) calls are waiting")
        }
        return try await threads.runIfActive(body)
    }
}
