import EdgeTypes
import Testing

@testable import EdgeCluster

@Suite("Shards over event loops")
struct LoopBalanceTests {
    /// Each region has this many nodes, which take their cores from the list in turn.
    private func topology(
        nodes: Int, shards: Int = 256, replicas: Int = 2, cores: [Int?] = [4], regions: Int = 1
    ) throws -> Topology {
        let parts = (1...regions).map { region in
            Topology.Region(
                name: "eu\(region)",
                nodes: (0..<nodes).map { node in
                    Topology.Node(
                        name: "n\(region)-\(node)", zone: "z\(node % 3)",
                        cores: cores[node % cores.count])
                },
                homes: regions > 1 ? [HomeRegion("eu\(region)".utf8)].compactMap { $0 } : [])
        }
        return try Topology(
            cluster: "c", shards: shards, replicas: replicas, arbiterRegion: "eu1", regions: parts)
    }

    private func expectEven(_ plan: ShardMapPlan, within spread: Int) throws {
        for node in plan.topology.regions.flatMap(\.nodes) {
            let number = try #require(plan.target.number(ofNode: node.name))
            let counts = plan.target.primariesByLoop(node: number, cores: node.cores ?? 1).sorted()
            let (least, most) = (counts[0], counts[counts.count - 1])
            #expect(least > 0, "\(node.name)")
            #expect(most - least <= spread, "\(node.name)")
        }
        #expect(plan.target.violation(of: plan.topology) == nil)
        var running = plan.target
        running.settledFor = nil
        let again = try ShardMapPlanner.plan(from: running, to: plan.topology)
        #expect(again.moves.isEmpty)
    }

    @Test("adding cores to two nodes fills their idle loops without a copy")
    func twoNodes() throws {
        let old = try ShardMapPlanner.plan(
            from: nil, to: topology(nodes: 2, shards: 64, cores: [nil])
        ).target
        #expect(old.primariesByLoop(node: 0, cores: 4) == [16, 0, 16, 0])
        let plan = try ShardMapPlanner.plan(from: old, to: topology(nodes: 2, shards: 64))
        try expectEven(plan, within: 0)
        #expect(plan.copies == 0)
    }

    @Test("a cluster that grows tenfold keeps its loops even at no extra copy", arguments: 1...3)
    func growth(replicas: Int) throws {
        var map: ShardMap?
        for nodes in [3, 8, 30] {
            let plain = try ShardMapPlanner.plan(
                from: map, to: topology(nodes: nodes, replicas: replicas, cores: [nil]))
            let plan = try ShardMapPlanner.plan(
                from: map, to: topology(nodes: nodes, replicas: replicas))
            try expectEven(plan, within: map == nil ? 1 : 2)
            #expect(plan.copies <= plain.copies)
            #expect(plan.target.replicas() == plain.target.replicas())
            #expect(plan.target.partners() == plain.target.partners())
            map = plan.target
        }
    }

    @Test("with one shard for each loop, a plan pays copies to leave none idle")
    func lastShard() throws {
        var map: ShardMap?
        for nodes in [3, 8, 32] {
            let plan = try ShardMapPlanner.plan(from: map, to: topology(nodes: nodes, shards: 128))
            try expectEven(plan, within: 1)
            map = plan.target
        }
    }

    @Test("nodes may have different cores")
    func mixed() throws {
        let mixed = try topology(nodes: 3, shards: 1_024, cores: [4, 6, 16])
        try expectEven(ShardMapPlanner.plan(from: nil, to: mixed), within: 1)
    }

    @Test("a new cluster keeps its homes, and a running one keeps every shard in its region")
    func regions() throws {
        let wanted = try topology(nodes: 3, regions: 2)
        try expectEven(ShardMapPlanner.plan(from: nil, to: wanted), within: 1)
        let old = try ShardMapPlanner.plan(
            from: nil, to: topology(nodes: 3, cores: [nil], regions: 2)
        ).target
        let new = try ShardMapPlanner.plan(from: old, to: wanted).target
        #expect(new.owners.map(\.region) == old.owners.map(\.region))
    }
}
