import Cashier
import EdgeBus
import EdgeCore
import EdgeMemory
import EdgeServer
import EdgeTypes
import Logging
import NIOCore
import Synchronization

/// A data directory that is a copy.
extension NodeRunner {
    /// Records the pools that this start has paused. Call it once the shards are open.
    func reportCopy() async throws {
        guard var copy = FoundCopy.read(in: directory) else { return }
        isCopy.store(true, ordering: .relaxed)
        let known = copy.rains.count + copy.skus.count
        for loop in loops {
            let paused = try await loop.eventLoop.submit { loop.core.pausedAfterRestore }.get()
            copy.rains.formUnion(paused[.rain] ?? [])
            copy.skus.formUnion(paused[.stock] ?? [])
        }
        if copy.rains.count + copy.skus.count > known { try copy.write(to: directory) }
        log.error(
            "the data directory is a copy, so its open pools were paused; run `downpour recover`",
            metadata: ["pools": "\(copy.rains.count + copy.skus.count)"])
    }

    /// Takes the operator's answer. The books of an older copy lack payments, as a backup's do, so
    /// the cashier then pauses as after a restore. Blocks, and is safe to repeat.
    package func settleCopy(isOlder: Bool) throws {
        guard FoundCopy.read(in: directory) != nil else { return }
        if isOlder {
            let nowMs = shared.time.now().wallMs
            let restore = RestoredPayments(backup: RestoreFile.text(ofBackup: nowMs), atMs: nowMs)
            try restore.write(to: directory)
            shared.historyGaps.withLock { $0[restore.gap] = [] }
        }
        try FoundCopy.remove(in: directory)
        isCopy.store(false, ordering: .relaxed)
    }
}
