import EdgeMemory
import EdgeTypes

/// Tells whether a loop is busy: for a while, more than 500 requests a second have shared a step or
/// have followed another connection's. Neither a lone caller nor a few long pipelines make it so.
struct LoopLoad {
    /// Each request adds this much to a backlog, which drains as time passes.
    private static let requestNs: UInt64 = 2_000_000
    /// A loaded loop on a slow disk makes only some dozens of steps a second.
    private static let mostRequestsPerStep = 16
    private static let busyNs: UInt64 = 500_000_000
    /// So the loop is calm again 100 ms after the load has ended.
    private static let mostNs: UInt64 = 600_000_000

    private var drainedNs: UInt64 = 0
    /// The loop and the connection of the last request.
    private var caller: (core: UInt16, connection: UInt32) = (0, 0)

    /// Notes a step, and returns true if the loop is busy.
    @inline(__always)
    mutating func step(_ batch: borrowing RequestBatch, nowNs: UInt64) -> Bool {
        let requests = batch.requests.count
        if requests > 0 {
            let ticket = batch.requests[requests - 1].ticket
            if requests > 1 || caller != (ticket.core, ticket.connection) {
                let addedNs = UInt64(min(requests, Self.mostRequestsPerStep)) * Self.requestNs
                drainedNs = min(max(drainedNs, nowNs) + addedNs, nowNs + Self.mostNs)
            }
            caller = (ticket.core, ticket.connection)
        }
        return drainedNs > nowNs + Self.busyNs
    }
}
