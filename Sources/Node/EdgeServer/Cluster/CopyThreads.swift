import EdgeStores
import NIOPosix

/// Threads that read copies, which takes 40 ms for a million claims, and free them. They yield to those who
/// answer clients.
enum CopyThreads {
    /// As old as the process.
    private static let pool: NIOThreadPool = {
        let pool = NIOThreadPool(numberOfThreads: 2)
        pool._start(threadNamePrefix: "copies-")
        return pool
    }()

    static func submit(_ body: @escaping @Sendable () -> Void) {
        pool.submit { _ in
            BackgroundPriority.take()
            body()
        }
    }
}
