import EdgeCluster
import EdgeReplica
import EdgeTypes

/// An arbiter that runs and is unwell: `FaultKind.sickArbiters`.
extension World {
    /// The times after which MySQL gives up a lock, and a node gives up MySQL.
    private static let lockWaitNs: UInt64 = 3_000_000_000
    private static let replyWaitNs: UInt64 = 5_000_000_000

    func activeFault(_ kind: FaultKind) -> Fault? {
        plan.faults.indices.first { active[$0] && plan.faults[$0].kind == kind }.map {
            plan.faults[$0]
        }
    }

    /// - Returns: false if the arbiter is well enough for the query, which the caller then handles.
    func failAsSickArbiter(_ node: Int, _ boot: Int, _ query: ArbiterQuery) -> Bool {
        guard sickArbiter != nil else { return false }
        func reply(_ reason: ArbiterFailure.Reason, afterNs: UInt64 = 0) {
            let reply = Self.failure(of: query, reason)
            schedule(
                nowNs + afterNs + arbiterDelayNs(), .arbiterAnswers(node: node, boot: boot, reply))
        }
        /// - Returns: true if the fault outlasts the caller's patience.
        func outlasts(_ fault: Fault, _ patienceNs: UInt64) -> Bool {
            if fault.endNs > nowNs + patienceNs { return true }
            schedule(fault.endNs + 1, .arbiterAsked(node: node, boot: boot, query))
            return false
        }
        if let fault = activeFault(.arbiterHangs) {
            guard outlasts(fault, Self.replyWaitNs) else { return true }
            if case .compareAndSet(let changes) = query {
                schedule(fault.endNs + arbiterDelayNs(), .arbiterResumes(changes))
            }
            reply(.noReply, afterNs: Self.replyWaitNs)
            return true
        }
        if case .poll = query { return false }
        if case .probe = query, clusterDefect == .probeOnlyReads { return false }
        if let fault = activeFault(.arbiterLocked) {
            if outlasts(fault, Self.lockWaitNs) { reply(.locked, afterNs: Self.lockWaitNs) }
        } else if activeFault(.arbiterFull) != nil {
            reply(.full)
        } else if activeFault(.arbiterDenied) != nil {
            reply(.denied)
        } else if case .compareAndSet = query, activeFault(.arbiterRejectsChanges) != nil {
            reply(.locked)
        } else {
            return false
        }
        return true
    }

    private static func failure(of query: ArbiterQuery, _ reason: ArbiterFailure.Reason)
        -> ArbiterReply
    {
        let failure = ArbiterFailure(reason, error: "the arbiter is unwell: \(reason.rawValue)")
        let isCertain = reason == .locked || reason == .denied
        return switch query {
        case .insert: .inserted(failure)
        case .compareAndSet(let changes):
            .decided(changes, changes.map { _ in isCertain ? .notCommitted : .unknown })
        case .poll: .pollFailed(failure)
        case .record(let change): .recorded(change, nil)
        case .raise: .raised
        case .register: .registered(failure)
        case .probe: .probed(failure)
        }
    }
}
