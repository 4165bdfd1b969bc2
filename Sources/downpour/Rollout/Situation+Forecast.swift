/// The plan that an operator is shown: the steps that follow if each one works, and each wait ends.
extension Situation {
    /// - Returns: also the reason why the steps end early, if they do.
    package var forecast: (steps: [Step], halt: Halt?) {
        var (situation, steps) = (self, [Step]())
        while true {
            let before = situation
            switch situation.next {
            case .take(let step):
                steps.append(step)
                situation.expect(step)
            case .wait: situation.expectCalm()
            case .halt(let halt): return (steps, halt)
            case .done: return (steps, nil)
            }
            precondition(situation != before, "each step and each wait brings the end nearer")
        }
    }

    private mutating func change(_ nodes: [String]? = nil, _ body: (inout Machine) -> Void) {
        for index in machines.indices
        where machines[index].isWanted && nodes?.contains(machines[index].node) != false {
            body(&machines[index])
        }
    }

    private mutating func expect(_ step: Step) {
        switch step {
        case .pinProtocol(let version): expectPin(version)
        case .finishUpgrade: expectPin(nil)
        case .copyFiles(let nodes): change(nodes) { $0.hasFiles = true }
        case .reload(let nodes): change(nodes) { $0.needsReload = false }
        case .start(let nodes): expectStart(nodes)
        case .restart(let node): expectStart([node])
        case .retire(let node, _): machines.removeAll { !$0.isWanted && $0.node == node }
        case .applyTopology:
            cluster?.isApplied = true
            expectLists(false)
        case .renewLists: expectLists(true)
        case .rotate:
            rotation.removeFirst()
            change { ($0.hasFiles, $0.needsReload) = (false, true) }
        case .restoreStore: restore?.hasStore = true
        case .restoreData(let nodes): change(nodes) { $0.data = .restored }
        case .recover: restore = nil
        }
    }

    private mutating func expectPin(_ version: Int?) {
        upgrade.pin = version
        change { ($0.hasFiles, $0.needsRestart) = (false, true) }
    }

    private mutating func expectStart(_ nodes: [String]) {
        change(nodes) {
            ($0.process, $0.needsReload) = (.running, false)
            ($0.needsRestart, $0.hasNewExecutable) = (false, false)
        }
    }

    private mutating func expectLists(_ areCurrent: Bool) {
        hasLists = areCurrent
        for index in balancers.indices { balancers[index].hasList = areCurrent }
    }

    private mutating func expectCalm() {
        machines.removeAll { !$0.isWanted && $0.replies && $0.process == .changing }
        change { if $0.process == .changing { $0.process = .running } }
        var calm =
            cluster
            ?? ClusterState(running: [], replicas: 2, protocolVersion: upgrade.newestProtocol)
        if cluster == nil { calm.isApplied = false }
        calm.running.formUnion(machines.filter { $0.process == .running }.map(\.node))
        if calm.moves != .paused { calm.moves = .settled }
        calm.problems = []
        cluster = calm
    }
}
