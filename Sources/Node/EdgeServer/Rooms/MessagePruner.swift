import EdgeStores
import EdgeTypes
import Foundation
import Logging
import Rooms
import Synchronization

/// Deletes expired chat, messages and room events from the store, about once a minute.
///
/// It runs in a thread that nothing waits for, so a store that hangs delays neither snapshots nor a stop.
final class MessagePruner: Sendable {
    private let store: StoreURL?
    private let retentionMs: Int64
    private let pause: Duration
    private let time: NodeTime
    private let log: Logger
    /// Nil while a run is under way.
    private let due: Mutex<ContinuousClock.Instant?>

    init(_ options: NodeOptions, _ time: NodeTime, _ log: Logger) {
        store = try? NodeRunner.storeURL(options)
        retentionMs = options.rooms.messageRetentionMs
        pause = .milliseconds(min(60_000, retentionMs / 2))
        self.time = time
        self.log = log
        due = Mutex(.now + pause)
    }

    func startIfDue() {
        let isDue = due.withLock { $0.map { $0 <= .now } == true && $0.take() != nil }
        guard isDue, let store else { return }
        Thread.detachNewThread { [self] in
            do {
                try MessageRetention.prune(store, retentionMs: retentionMs) { keptMs in
                    time.forgettingTimeMs(retentionMs: keptMs)
                }
            } catch {
                // The reconciler warns of a store that fails.
                log.info("expired messages are deleted later", metadata: ["error": "\(error)"])
            }
            due.withLock { $0 = .now + pause }
        }
    }
}
