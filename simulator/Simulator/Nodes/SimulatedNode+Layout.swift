import EdgeCluster
import EdgeCore
import EdgeMemory
import EdgeReplica
import EdgeTypes

extension SimulatedNode {
    /// Gives the cores the layout for new pools. Each process has its own idea of its peers' loops, so
    /// a run has several layouts at once.
    func planLayout() {
        let scenario = world.scenario
        let members =
            replicas?.node.target.members
            ?? (0..<scenario.shards).map { [UInt16(scenario.owner(of: ShardID($0)))] }
        let loops = (0..<scenario.nodes).map {
            $0 == index ? coreCount : 1 + (index + boot + $0) % 3
        }
        let layout = ClusterLayout(members: members, loops: loops, regions: scenario.clusterRegions)
        for core in cores {
            core.batch.layout = layout
            core.node.setHasPeak(scenario.has(.peak))
        }
    }
}
