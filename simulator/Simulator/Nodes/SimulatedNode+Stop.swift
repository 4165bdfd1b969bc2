import Coordinator
import EdgeCluster
import EdgeCore
import EdgeJournal
import EdgeReplica
import EdgeTypes

/// How far a clean stop has come.
enum CleanStop {
    case none
    /// Its shards are taken over, for so long at most; all is served.
    case giving(untilNs: UInt64)
    /// No new connections; those that are open get their answers, for so long.
    case answering(untilNs: UInt64)
    /// A last round of snapshots.
    case saving
    /// No loop steps any more; the journal takes what is left.
    case flushing
}

/// SIGTERM: a stop in good order, in the server's order.
extension SimulatedNode {
    static let graceNs: UInt64 = 1_000_000_000

    /// Loops do nothing any more but wait for the journal.
    var isHalted: Bool {
        if case .flushing = stop { return true }
        return false
    }

    var acceptsConnections: Bool {
        switch stop {
        case .none, .giving: !isCutOff
        case .answering, .saving, .flushing: false
        }
    }

    func stopCleanly() {
        guard isRunning, acceptsConnections else { return }
        let hasBegun = if case .none = stop { false } else { true }
        stop = .answering(untilNs: world.nowNs + Self.graceNs)
        if !hasBegun { scheduleStop() }
    }

    func scheduleStop() {
        world.schedule(world.nowNs + 5_000_000, .stopping(node: index, boot: boot))
    }

    /// One look whether the stop can go on.
    func continueStop() {
        if case .paused = state { return backlog.append(.stopping(node: index, boot: boot)) }
        guard isRunning else { return }
        switch stop {
        case .none: return
        case .giving(let untilNs):
            guard let hasGivenAll = replicas?.node.hasGivenAll else { return }
            if hasGivenAll { world.probe(.gaveAll) }
            if hasGivenAll || world.nowNs >= untilNs { stopCleanly() }
        case .answering(let untilNs):
            if connections.allSatisfy({ $0 == nil }) || world.nowNs >= untilNs {
                breakConnections()
                stop = .saving
                // Begun anew, whatever the last round had come to.
                maintenance.stage = .choosing
                maintenance.core = -1
                maintenance.shards = []
                maintenance.isScheduled = false
                scheduleMaintenance(afterNs: 0)
            }
        case .saving:
            if maintenance.isIdle {
                stop = .flushing
                for listener in listeners { listener.coordinator.halt() }
                for core in cores.indices { demandSync(core) }
            }
        case .flushing:
            // An exhausted disk takes nothing more.
            let isDone = cores.allSatisfy { shell in
                !shell.isSyncing && (shell.isDurable || shell.writer.space == .exhausted)
            }
            if isDone { return end() }
        }
        scheduleStop()
    }

    /// Notes the clean stop; the process ends.
    private func end() {
        stoppedDuringTakeover = cores.contains { $0.node.owesQuarantine }
        do {
            stoppedCleanly = true
            // On an exhausted disk the lane ends as if the process had been killed.
            for core in cores where try !core.writer.close() { stoppedCleanly = false }
        } catch {
            stoppedCleanly = false
            return abort("\(error)")
        }
        if stoppedCleanly { world.probe(.cleanStop) }
        keepDecisions(withRows: true)
        if let nodeClock { notes.clock = nodeClock.memory }
        loseProcess()
        disk.processCrash()
        state = .down(nil)
        world.breakLinks(of: index, afterNs: 100_000)
        // What asked for it has ended meanwhile.
        world.schedule(
            world.nowNs + Self.supervisorNs, .restart(node: index, stops: 0))
    }
}
