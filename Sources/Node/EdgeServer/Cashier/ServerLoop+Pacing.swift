import EdgeTypes
import Glibc
import NIOCore

/// Gathers the steps of concurrent procedures into larger batches.
extension ServerLoop {
    // Trial values, to be replaced by constants once they are measured.
    private static let trial =
        getenv("PACE_TRIAL").map {
            String(cString: $0).split(separator: ",").compactMap { UInt64($0) }
        }
        ?? [3, 0, 0, 0]

    final func countProcedures(_ change: Int) {
        let wasBusy = cashierWork.running >= Self.trial[0]
        cashierWork.running += change
        let isBusy = cashierWork.running >= Self.trial[0]
        guard isBusy != wasBusy else { return }
        journal?.pace(syncsByNs: isBusy ? 1_000 * Self.trial[1] : 0)
        cashierWork.tickPauseNs = isBusy ? 1_000 * Self.trial[2] : 0
    }

    final func schedulePaced(_ tick: @escaping @Sendable () -> Void) {
        let (nowNs, dueNs) = (
            shared.settings.clock().monotonicNs, now.monotonicNs + cashierWork.tickPauseNs
        )
        guard nowNs < dueNs else { return eventLoop.execute(tick) }
        guard Self.trial[3] > 0 else {
            eventLoop.scheduleTask(in: .nanoseconds(Int64(dueNs - nowNs)), tick)
            return
        }
        eventLoop.execute { [self] in
            usleep(UInt32((dueNs - nowNs) / 1_000))
            eventLoop.scheduleTask(in: .microseconds(30), tick)
        }
    }
}
