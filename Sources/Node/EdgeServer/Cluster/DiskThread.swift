import EdgeJournal
import EdgeReplica
import EdgeTypes
import Logging
import NIOCore
import NIOPosix

/// The thread that writes small files which an event loop must not wait for: one after the other.
package final class DiskThread: @unchecked Sendable {
    // SAFETY: `records` is touched by the pool's one thread only, and before that has begun.
    let directory: JournalDirectory
    private var records: DiskRecords
    private let log: Logger
    private let pool = NIOThreadPool(numberOfThreads: 1)

    package init(_ directory: JournalDirectory, _ sole: SoleRecords, _ log: Logger) {
        self.directory = directory
        records = DiskRecords(sole)
        self.log = log
        pool._start(threadNamePrefix: "disk-")
    }

    /// A process begins: before the thread has anything to do.
    func begin(boot: UInt64) throws { try records.sole.begin(boot: boot) }

    /// The records on the disk were replaced, before `begin`.
    func replace(_ sole: SoleRecords) { records = DiskRecords(sole) }

    /// Writes something after all that was asked for before, and only logs a failure.
    func attempt(_ body: @escaping @Sendable () throws -> Void) {
        pool.submit { [self] state in
            guard case .active = state else { return }
            do { try body() } catch {
                log.warning("cannot write to the data directory", metadata: ["error": "\(error)"])
            }
        }
    }

    /// Persists records, and then runs `body`.
    ///
    /// - Parameter done: gets true if both have succeeded; called on this thread.
    func persist(
        _ news: [DiskRecord], then body: @escaping @Sendable () throws -> Void = {},
        _ done: @escaping @Sendable (Bool) -> Void
    ) {
        pool.submit { [self] state in
            guard case .active = state else { return }
            do {
                try records.persist(news)
                try body()
                done(true)
            } catch {
                log.warning("cannot write to the data directory", metadata: ["error": "\(error)"])
                done(false)
            }
        }
    }

    /// The same for whoever can wait.
    package func perform(_ body: @escaping @Sendable () throws -> Void) async throws {
        try await pool.runIfActive(body)
    }

    /// Makes durable what all nodes speak, where it is news. Nobody hears whether it was done: it is
    /// to be asked for again.
    func remember(spoken: UInt16, floor: UInt16) {
        attempt { [directory] in try directory.remember(spoken: spoken, floor: floor) }
    }

    /// Waits for what was begun, and notes that the process ends in good order.
    package func stop(isClean: Bool) async throws {
        let noted = pool.runIfActive(eventLoop: MultiThreadedEventLoopGroup.singleton.any()) {
            [self] in
            if isClean { try records.sole.noteCleanStop() }
        }
        try await noted.get()
        try await pool.shutdownGracefully()
    }
}
