import EdgeCluster
import EdgeReplica
import EdgeTypes

/// A node's copy of the arbiter's decisions, which it shows at a start and after a restore.
extension SimulatedNode {
    /// A starting node must get the number that it has always had.
    ///
    /// - Returns: false if it cannot start yet.
    func register() -> Bool {
        let isForeign = world.arbiter.isForeign(world.nowNs)
        do {
            if isForeign {
                let copy = world.arbiter.content.record
                try copy.requireCurrent(for: name, kept: notes.decisions ?? ArbiterRecord())
                if copy.number(of: name) == nil { throw ArbiterRejection.olderThanDisk }
            } else if world.scenario.replicas > 1 {
                let (own, kept) = (world.scenario.clusterNodes[index], notes.decisions)
                try world.arbiter.change { content in
                    guard try content.register(own, kept: kept) != index else { return }
                    throw ArbiterRejection.renumbered(own.name, number: index)
                }
            }
        } catch ArbiterRejection.olderThanDisk, ArbiterRejection.awaitsReports {
            state = .down("it waits for the arbiter to catch up")
            stops += 1
            world.schedule(world.nowNs + Self.supervisorNs, .restart(node: index, stops: 1))
            return false
        } catch {
            world.fail("roster", "node \(index) cannot register: \(error)")
            return false
        }
        knownNodes = world.arbiter.nodes
        arbiterGeneration = world.arbiter.generation - (isForeign ? 1 : 0)
        keepDecisions(withRows: false)
        return true
    }

    /// Comes before each query that reaches an accepted arbiter.
    func reportDecisions() {
        guard replicas != nil, arbiterGeneration < world.arbiter.generation else { return }
        arbiterGeneration = world.arbiter.generation
        let (own, known) = (knownNodes[index], decisions(withRows: true))
        world.note("node \(index) reports to the restored arbiter")
        do { try world.arbiter.change { try $0.report(known, from: own) } } catch {
            world.fail("roster", "the arbiter rejects the report of node \(index): \(error)")
        }
    }

    func keepDecisions(withRows: Bool) {
        guard world.scenario.replicas > 1 else { return }
        notes.decisions = decisions(withRows: withRows)
    }

    private func decisions(withRows: Bool) -> ArbiterRecord {
        var record = notes.decisions ?? ArbiterRecord()
        if withRows { record.remember(replicas?.agent.rows.compactMap(\.self) ?? []) }
        record.forgotten.merge(replicas?.agent.forgotten ?? [:], uniquingKeysWith: max)
        guard world.clusterDefect != .topologyNotReported else { return record }
        record.nodes = knownNodes
        record.remember(replicas?.node.target ?? world.arbiter.target)
        return record
    }
}
