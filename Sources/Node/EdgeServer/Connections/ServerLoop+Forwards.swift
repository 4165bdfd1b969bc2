import EdgeMachine
import EdgeMemory
import EdgeTypes
import NIOCore

/// Paces the requests that other loops and nodes forward to this one.
///
/// One read of a link can hold thousands, and some are expensive. A tick steps a batch of them, and
/// the rest wait. Their senders limit how many can (`ServerLimits.forwardsPerLoop`).
extension ServerLoop {
    /// Adds a request to the batch, or has it wait for a later tick. The order is kept.
    @inline(__always)
    final func takeForward(_ request: Request, _ payload: Payload?) {
        if waitingForwards.isEmpty, batch.requests.count < limits.requestsPerStep {
            addToBatch(request, payload)
        } else {
            waitingForwards.append((request, payload))
        }
    }

    /// Moves one step's worth of the waiting requests to the batch. At the start of a tick.
    final func admitForwards() {
        for _ in 0..<min(waitingForwards.count, limits.requestsPerStep) {
            let (request, payload) = waitingForwards.removeFirst()
            addToBatch(request, payload)
        }
        if waitingForwards.isEmpty, waitingForwards.capacity > 8_192 { waitingForwards = [] }
    }

    @inline(__always)
    private final func addToBatch(_ request: Request, _ payload: Payload?) {
        guard let payload else { return batch.requests.append(request) }
        batch.append(request, payload: payload)
    }
}
