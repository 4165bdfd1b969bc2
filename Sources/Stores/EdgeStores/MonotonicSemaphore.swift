import CSemaphore
import Dispatch

/// A semaphore whose timeouts do not depend on the wall clock.
///
/// On Linux, `DispatchSemaphore` turns a timeout into a time of the wall clock. If that clock is
/// then set back by eight hours, the wait takes eight hours longer.
package final class MonotonicSemaphore: @unchecked Sendable {
    // SAFETY: any thread may use a POSIX semaphore, and it is freed only in `deinit`.
    private let handle = downpour_semaphore_open()

    package init() {}

    deinit { downpour_semaphore_close(handle) }

    package func signal() { downpour_semaphore_signal(handle) }

    package func wait(timeout: DispatchTime) -> DispatchTimeoutResult {
        downpour_semaphore_wait(handle, timeout.uptimeNanoseconds) ? .success : .timedOut
    }
}
