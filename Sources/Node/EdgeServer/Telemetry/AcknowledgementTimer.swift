import EdgeJournal
import EdgeMachine
import EdgeTypes

/// Measures how long a core's entries wait for their replicas. It follows one step at a time.
struct AcknowledgementTimer {
    private(set) var times = LatencyHistogram()
    private var awaited: (position: UInt64, sinceNs: UInt64)?
    private var submitted: UInt64 = 0

    /// Call it after each step. O(partners).
    mutating func observe(_ gate: borrowing CommitGate, nowNs: UInt64) {
        if let (position, sinceNs) = awaited, gate.mayLeave(position, CommitStream.all) {
            times.record(ns: nowNs - min(nowNs, sinceNs))
            awaited = nil
        }
        // Only a step that has added to the journal can begin a wait.
        guard gate.submitted > submitted else { return }
        submitted = gate.submitted
        if awaited == nil, !gate.mayLeave(submitted, CommitStream.all) {
            awaited = (submitted, nowNs)
        }
    }
}
