import Logging
import Synchronization

/// A backup, as the node whose files it pins sees it.
package protocol RunningBackup: Sendable {
    var id: String { get }
    var lease: Duration { get }
    var log: Logger { get }
    func close()
}

/// Holds the one backup that a node may take part in, under a lease that each request renews.
///
/// While the slot is taken, no segment or snapshot is compressed or removed.
package final class BackupSlot: Sendable {
    private struct State {
        var session: (any RunningBackup)?
        var expiry = ContinuousClock.now
        /// The number of `unlessPinned` bodies that are running.
        var maintainers = 0
    }

    private let state = Mutex(State())

    /// Takes the slot, and waits for maintenance that is under way.
    package func claim(for session: some RunningBackup) async throws {
        expire()
        try state.withLock { state in
            if let other = state.session {
                throw BackupError(
                    .busy,
                    "backup \(other.id) is running; if its command was killed, it ends within "
                        + "\(other.lease.components.seconds) s")
            }
            state.session = session
            state.expiry = .now + session.lease
        }
        let deadline = ContinuousClock.now + .seconds(20)
        while state.withLock({ $0.maintainers > 0 }) {
            guard ContinuousClock.now < deadline else {
                throw BackupError(.tryAgain, "the journal's maintenance did not end within 20 s")
            }
            try await Task.sleep(for: .milliseconds(10))
        }
    }

    /// The backup with this id. Its lease is renewed.
    package func session<Session: RunningBackup>(_ id: String) throws -> Session {
        expire()
        return try state.withLock { state in
            guard let session = state.session as? Session, session.id == id else {
                throw BackupError(
                    .gone, "the node has restarted, or the backup's lease has ended")
            }
            state.expiry = .now + session.lease
            return session
        }
    }

    /// Frees the slot if this backup has it.
    package func end(_ id: String) {
        let ended = state.withLock { $0.session?.id == id ? $0.session.take() : nil }
        ended?.close()
        ended?.log.info("backup ended", metadata: ["backup": "\(id)"])
    }

    /// Runs `body`, which may remove or replace files, unless a backup needs them.
    func unlessPinned(_ body: () throws -> Void) rethrows {
        expire()
        let isFree = state.withLock { state in
            if state.session == nil { state.maintainers += 1 }
            return state.session == nil
        }
        guard isFree else { return }
        defer { state.withLock { $0.maintainers -= 1 } }
        try body()
    }

    private func expire() {
        guard let ended = state.withLock({ $0.expiry <= .now ? $0.session.take() : nil }) else {
            return
        }
        ended.close()
        ended.log.warning(
            "backup abandoned: its lease has ended", metadata: ["backup": "\(ended.id)"])
    }
}
