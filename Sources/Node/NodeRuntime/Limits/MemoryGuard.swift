import EdgeServer
import Logging
import Synchronization

/// Has the event loops reject new work while the process is above `--max-memory`.
///
/// It also returns freed memory whenever the process has grown by an eighth. Otherwise each of the
/// allocator's arenas keeps the most that it has ever held.
struct MemoryGuard: Sendable {
    let budgetBytes: Int
    let shared: ServerShared
    let log: Logger

    /// It looks again before the process can have reached the limit, so an idle node rarely wakes.
    private static let intervalMs = 100...2_000
    private static let fastestBytesPerMs = 2 << 20
    /// Trimming locks the allocator, so it is rare.
    private static let trimInterval = Duration.seconds(5)

    /// Until the task is cancelled.
    func run() async {
        var isFull = false
        var nextTrim = ContinuousClock.now
        var trimmedBytes = 0
        var pauseMs = 0
        ProcessMemory.limitSpareMemory()
        repeat {
            // The gap keeps a node at its limit from changing its mind with every request.
            let limit = isFull ? budgetBytes / 20 * 19 : budgetBytes
            var used = ProcessMemory.usedBytes
            if used >= min(limit, trimmedBytes / 8 * 9), ContinuousClock.now >= nextTrim {
                ProcessMemory.trim()
                (used, nextTrim) = (ProcessMemory.usedBytes, .now + Self.trimInterval)
                trimmedBytes = used
            }
            pauseMs = (limit - used) / Self.fastestBytesPerMs
            pauseMs = min(max(pauseMs, Self.intervalMs.lowerBound), Self.intervalMs.upperBound)
            guard isFull != (used >= limit) else { continue }
            isFull.toggle()
            shared.isMemoryFull.store(isFull, ordering: .relaxed)
            let sizes: Logger.Metadata = ["bytes": "\(used)", "limit": "\(budgetBytes)"]
            if isFull {
                log.error("rejecting new work: the node has reached --max-memory", metadata: sizes)
            } else {
                log.info("accepting new work again: memory is below --max-memory", metadata: sizes)
            }
        } while (try? await Task.sleep(for: .milliseconds(pauseMs))) != nil
    }
}
