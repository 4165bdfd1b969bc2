import Dispatch
import EdgeJournal
import EdgeTypes
import Logging
import Synchronization

/// Persists the protocol's floor in a cluster without an arbiter, where only the disks keep it.
package final class FloorWriter: Sendable {
    private let queue = DispatchQueue(label: "protocol-floor")
    private let directory: JournalDirectory
    private let log: Logger
    private let requested: Atomic<UInt16>

    package init(_ directory: JournalDirectory, _ log: Logger) {
        self.directory = directory
        self.log = log
        requested = Atomic(max(directory.protocolFloor, ProtocolVersion.oldest))
    }

    /// Tries until the floor is durable, and then calls `done`. A repeated request is ignored.
    func persist(_ floor: UInt16, _ done: @escaping @Sendable () -> Void) {
        guard requested.max(floor, ordering: .relaxed).oldValue < floor else { return }
        queue.async { self.write(floor, done) }
    }

    private func write(_ floor: UInt16, _ done: @escaping @Sendable () -> Void) {
        do {
            try directory.remember(floor: floor)
            done()
        } catch {
            log.warning("cannot record the cluster's protocol", metadata: ["error": "\(error)"])
            queue.asyncAfter(deadline: .now() + 10) { self.write(floor, done) }
        }
    }
}
