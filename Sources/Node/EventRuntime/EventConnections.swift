import EdgeReconciler
import EdgeStores
import EventQueues
import NIOPosix
import Synchronization

/// The threads and store connections on which a node works on its queues of events.
package final class EventConnections: Sendable {
    // SAFETY: a connection is either in `idle`, or used by the one thread that took it from there.
    private struct Idle: @unchecked Sendable {
        let groups: EventGroups
        let since = ContinuousClock.now
    }

    /// A command that has waited this long for a thread is rejected.
    private static let queueTimeout = Duration.seconds(2)
    /// A connection that later commands have not needed for this long is closed.
    private static let idleTime = Duration.seconds(30)

    private let store: StoreURL
    private let threads: NIOThreadPool
    private let idle = Mutex<[Idle]>([])

    package init(_ store: StoreURL, threads count: Int) {
        self.store = store
        threads = NIOThreadPool(numberOfThreads: count)
        threads._start(threadNamePrefix: "events-")
    }

    package func stop() async {
        try? await threads.shutdownGracefully()
        idle.withLock { $0 = [] }
    }

    /// As `stop`, without waiting for work that hangs in the store.
    func stopSoon() { threads.shutdownGracefully { [self] _ in idle.withLock { $0 = [] } } }

    package func closeIdle() {
        threads.submit { [self] _ in _ = idle.withLock { exchange(&$0, with: []) } }
    }

    package func run<Result: Sendable>(_ body: @escaping @Sendable (EventGroups) throws -> Result)
        async throws -> Result
    {
        let queuedAt = ContinuousClock.now
        return try await threads.runIfActive { [self] in
            guard ContinuousClock.now - queuedAt < Self.queueTimeout else {
                throw StoreError.locked("earlier EVENTS commands are taking too long")
            }
            let groups = try idle.withLock { $0.popLast() }?.groups ?? EventGroups(store)
            // After an error, the connection is not used again.
            let result = try body(groups)
            let used = Idle(groups: groups)
            idle.withLock { $0 = $0.filter { used.since - $0.since < Self.idleTime } + [used] }
            return result
        }
    }
}
