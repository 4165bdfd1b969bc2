import EdgeCluster
import EdgeTypes
import Testing

@Suite struct ForgetPlanTests {
    /// Nodes 0 to 2 are in the east and 3 to 5 in the west. Each has two of twelve shards to lead.
    private let nodes = (0..<6).map {
        ClusterNode(
            name: "n\($0)", region: $0 < 3 ? "east" : "west", zone: "z\($0)", host: "", http: 0,
            resp: 0, bus: 0, admin: 0)
    }
    private let members: [[UInt16]] = (0..<UInt16(12)).map { shard in
        let first = shard % 6
        return [first, first / 3 * 3 + (first + 1) % 3]
    }

    private func plan(_ gone: Set<UInt16>, running: Set<UInt16> = Set(0..<6), empty: UInt16? = nil)
        -> ForgetPlan?
    {
        let rows = members.enumerated().map { shard, nodes in
            let ids = nodes.map { ReplicaID(node: UInt64($0), boot: $0 == 4 ? 900 : 7) }
            return ShardConfiguration(
                shard: ShardID(shard), epoch: 3, primary: ids[0], members: ids)
        }
        return ForgetPlan(
            forgetting: gone, nodes: nodes, running: running, rows: rows,
            short: { node, _ in node == empty },
            target: PlacementTarget(members: members, previous: members), latestBoot: 100)
    }

    @Test("a lost region's shards are spread evenly over the other, whose own shards stay")
    func region() throws {
        let plan = try #require(self.plan([3, 4, 5]))
        #expect(plan.lostShards == [3, 4, 5, 9, 10, 11])
        #expect(plan.lastBoots == [3: 100, 4: 900, 5: 100])
        #expect(plan.target.retired == [3, 4, 5] && plan.target.previous == plan.target.members)
        for shard in [0, 1, 2, 6, 7, 8] { #expect(plan.target.members[shard] == members[shard]) }
        for node in 0..<UInt16(3) {
            #expect(plan.target.members.count { $0[0] == node } == 4)
            #expect((7...9).contains(plan.target.members.count { $0.contains(node) }))
        }
    }

    @Test("one node's shards stay in their region, and lose nothing")
    func node() throws {
        let plan = try #require(self.plan([4]))
        #expect(plan.lostShards.isEmpty)
        for shard in [3, 4, 5, 9, 10, 11] { #expect(Set(plan.target.members[shard]) == [3, 5]) }
    }

    @Test("a member that has returned with an empty disk is no copy")
    func emptyDisk() throws { #expect(try #require(plan([4], empty: 5)).lostShards == [4, 10]) }

    @Test("a region with one node left keeps one copy of its shards, and the other keeps two")
    func smallRegion() throws {
        for running in [Set(0..<UInt16(6)), [0, 1, 2]] {
            let target = try #require(plan([0, 1], running: running)).target
            for shard in [0, 1, 2, 6, 7, 8] { #expect(target.members[shard] == [2]) }
            for shard in [3, 4, 5, 9, 10, 11] { #expect(target.members[shard] == members[shard]) }
            let copies = ReplicaPlan(
                members: target.members, places: nodes.map { (region: $0.region, zone: $0.zone) })
            #expect((target.replicas, copies.copies(0), copies.copies(3)) == (2, 1, 2))
        }
    }

    @Test("a node that is down gets a copy that no running node of its region can take")
    func lastResort() throws {
        let target = try #require(plan([4], running: [0, 1, 2, 3])).target
        for shard in [3, 4, 5, 9, 10, 11] { #expect(Set(target.members[shard]) == [3, 5]) }
    }

    @Test("a single survivor holds one copy of each shard, and none makes no plan")
    func few() {
        #expect(plan([1, 2, 3, 4, 5])?.target.members == Array(repeating: [0], count: 12))
        #expect(plan([0, 1], running: [0]) == nil)
    }

    @Test("a node that is down keeps its shards, and gets no more")
    func down() throws {
        let target = try #require(plan([3, 4, 5], running: [0, 1])).target
        #expect(target.members.count { $0.contains(2) } == 4)
    }
}
