import EdgeTypes

/// The stages of a fault in which a node restarts on an empty or an older disk.
enum WrongDiskStep: Int {
    /// The first failure: of the node, of the member that it shares a shard with, or of all nodes.
    case stop
    /// The second failure: the node, which is by now the last member of some shards.
    case stopLastMember
    /// The nodes start again, one of them on the wrong disk.
    case restart
    /// An operator finds the node's own disk and puts it back.
    case bringBack
}

/// One such fault while it lasts.
struct WrongDisk {
    /// The disk that is not in the node: first the wrong one, then the node's own.
    var spare: Volume
    var stopped: [Int] = []
}

/// Faults in which a node restarts on an empty or an older disk. They last beyond their planned end:
/// the plan gives the time of the backup, its age at the failure, and how long the nodes stay down.
extension World {
    private static let longestDownNs: UInt64 = 3_000_000_000

    func beginWrongDisk(_ index: Int) {
        let fault = plan.faults[index]
        let node = nodes[fault.node]
        let number = fault.id << 8 | UInt64(fault.node)
        let isEmpty = fault.magnitude <= 0 || fault.kind == .journalCut
        wrongDisks[index] = WrongDisk(
            spare: isEmpty ? Volume(disk: VirtualDisk(number: number)) : node.backUp(as: number))
        schedule(
            nowNs + UInt64(max(0, fault.magnitude) * 1e6), .wrongDisk(fault: index, .stop))
    }

    func continueWrongDisk(_ index: Int, _ step: WrongDiskStep) {
        let fault = plan.faults[index]
        let node = nodes[fault.node]
        let restartNs = nowNs + min(fault.endNs - fault.startNs, Self.longestDownNs)
        func draw(_ boundNs: UInt64) -> UInt64 {
            random.below(boundNs, .faultTimes, fault.id, 16 + UInt64(step.rawValue))
        }
        switch step {
        case .stop where fault.kind == .wrongDiskOfLastMember || fault.kind == .journalCut:
            let offset = random.below(UInt64(nodes.count - 1), .faultTargets, fault.id, 16)
            halt(nodes[(fault.node + 1 + Int(offset)) % nodes.count], index)
            // Mostly after the node has dropped the other member, and before a third stands in.
            schedule(
                nowNs + 1_000_000_000 + draw(4_000_000_000),
                .wrongDisk(fault: index, .stopLastMember))
        case .stop where fault.kind == .wrongDiskAfterBlackout:
            for node in nodes { halt(node, index) }
            schedule(restartNs, .wrongDisk(fault: index, .restart))
        case .stop, .stopLastMember:
            halt(node, index)
            schedule(restartNs, .wrongDisk(fault: index, .restart))
        case .restart where fault.kind == .journalCut:
            guard let state = wrongDisks.removeValue(forKey: index) else { return }
            shortLogs.isDiskSuspect = true
            node.cutJournal(by: fault.magnitude)
            for stopped in state.stopped { start(nodes[stopped]) }
        case .restart:
            guard let state = wrongDisks.removeValue(forKey: index) else { return }
            shortLogs.isDiskSuspect = true
            let own = node.exchangeDisk(for: state.spare)
            if random.happens(0.5, .faultTargets, fault.id, 17) {
                wrongDisks[index] = WrongDisk(spare: own)
                schedule(nowNs + draw(6_000_000_000), .wrongDisk(fault: index, .bringBack))
            }
            for stopped in state.stopped { start(nodes[stopped]) }
        case .bringBack:
            guard let state = wrongDisks.removeValue(forKey: index) else { return }
            if !node.waitingShards.isEmpty { probe(.diskReturned) }
            stop(node) { $0.die(nil) }
            _ = node.exchangeDisk(for: state.spare)
            schedule(nowNs + SimulatedNode.supervisorNs, .restart(node: node.index, stops: 1))
        }
    }

    /// Kills a node or cuts its power, until the fault's restart.
    private func halt(_ node: SimulatedNode, _ index: Int) {
        let id = plan.faults[index].id
        wrongDisks[index]?.stopped.append(node.index)
        let isKilled = random.happens(0.5, .faultTargets, id, 18)
        stop(node) { isKilled ? $0.die(nil) : $0.losePower(id << 16 | UInt64($0.index)) }
    }
}
