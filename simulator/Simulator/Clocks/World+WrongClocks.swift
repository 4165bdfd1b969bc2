import EdgeCore
import EdgeTypes

/// The faults of the key `clocks`, as they begin and end.
extension World {
    /// The true time, which no node can read.
    static func trueMs(_ ns: UInt64) -> UnixMs { startMs + Int64(ns / 1_000_000) }

    func beginWrongClock(_ fault: Fault) {
        let node = nodes[fault.node]
        let stepMs = Int64(fault.magnitude) * 1_000
        switch fault.kind {
        case .wrongClock: node.machineClock.step(stepMs, at: nowNs)
        case .wrongClockAccepted:
            node.machineClock.step(stepMs, at: nowNs)
            schedule(
                (fault.startNs + fault.endNs) / 2, .clocks { [unowned node] in node.acceptClock() }
            )
        case .wrongClockAtStart:
            stop(node) { $0.losePower(fault.id) }
            node.machineClock.step(stepMs, at: nowNs)
            start(node)
        case .wallClockDrift: node.machineClock.slew(fault.magnitude, at: nowNs)
        case .suspension:
            // A process that is down starts only once its machine runs again.
            node.stops += 1
            node.pause()
            node.machineClock.setSuspended(true, at: nowNs)
            node.clock.setFrozen(true, at: nowNs)
        default: preconditionFailure("not a fault of the key clocks")
        }
    }

    func endWrongClock(_ fault: Fault) {
        let node = nodes[fault.node]
        switch fault.kind {
        case .wrongClock, .wrongClockAccepted, .wrongClockAtStart: correctClock(node, fault)
        case .wallClockDrift:
            node.machineClock.slew(0, at: nowNs)
            correctClock(node, fault)
        case .suspension:
            if !isActive(.suspension, node) {
                node.machineClock.setSuspended(false, at: nowNs)
                node.clock.setFrozen(false, at: nowNs)
                node.resume()
            }
            start(node)
        default: preconditionFailure("not a fault of the key clocks")
        }
    }

    /// True if a node still serves a shard that another has taken over. Its monotonic clock stood
    /// still meanwhile, so it believes in its lease, and replies to reads from its old state.
    var hasUnawareDeposedPrimary: Bool {
        guard scenario.replicas > 1 else { return false }
        return nodes.contains { node in
            node.machineClock.wasSuspended && !node.isDown
                && node.cores.contains { core in
                    core.node.shardIDs.contains {
                        core.node.isServing($0) && histories[0].isDeposed(node.index, $0)
                    }
                }
        }
    }

    /// The clock is set to the true time. In half of the cases the process is then killed or stopped.
    private func correctClock(_ node: SimulatedNode, _ fault: Fault) {
        node.machineClock.step(-node.clockErrorMs, at: nowNs)
        switch random.below(4, .faultTargets, fault.id, 6) {
        case 0: stop(node) { $0.die(nil) }
        case 1: stop(node) { $0.stopCleanly() }
        default: return
        }
        start(node)
    }
}
