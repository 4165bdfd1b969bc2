import EdgeCluster
import StrictYAML
import Testing
import TopologyFiles

@Suite("The homes of regions")
struct HomesTests {
    /// - Parameter homes: by region's name.
    private func topology(
        _ homes: KeyValuePairs<String, String>, shards: Int = 256, nodes: Int = 4,
        keys: String = ""
    ) throws -> Topology {
        var text = "version: 1\ncluster: c\nshards: \(shards)\nreplicas: 2\n\(keys)\nregions:\n"
        for (name, list) in homes {
            text += "  - name: \(name)\n    homes: [\(list)]\n    nodes:\n"
            for node in 0..<nodes {
                text += "      - {name: \(name)\(node), zone: z\(node % 2), host: \(name)\(node)}\n"
            }
        }
        return try TopologyFile.read(text, file: "t.yaml").topology
    }

    /// Plans, and checks that each region's nodes lead equal parts of its homes' shards.
    private func plan(from map: ShardMap?, to topology: Topology) throws -> ShardMapPlan {
        let plan = try ShardMapPlanner.plan(from: map, to: topology)
        for region in topology.regions {
            let leaders = region.homeShards(of: topology.shards).map {
                plan.target.nodes[plan.target.owners[$0].primary]
            }
            let counts = region.nodes.map { node in leaders.count { $0 == node.name } }.sorted()
            #expect(counts.reduce(0, +) == leaders.count)
            #expect(counts[counts.count - 1] - counts[0] <= 2, "\(counts)")
        }
        return plan
    }

    @Test("homes stay with their region while the cluster changes", arguments: [32, 256, 1_024])
    func changes(shards: Int) throws {
        var map: ShardMap?
        for next in [
            try topology(["a": "a", "b": "b"], shards: shards),
            try topology(["a": "a", "b": "b"], shards: shards, nodes: 6),
            try topology(["a": "a", "b": "b", "c": "c"], shards: shards, nodes: 6),
            try topology(["a": "a, b", "c": "c"], shards: shards, nodes: 6),
        ] {
            let made = try plan(from: map, to: next).target
            // As a running cluster reports it.
            map = ShardMap(nodes: made.nodes, regions: made.regions, owners: made.owners)
            #expect(try plan(from: map, to: next).moves.isEmpty)
        }
    }

    @Test("adopting homes moves at most two shards for each of theirs, and changes no load")
    func adoption() throws {
        let before = try plan(from: nil, to: topology(["a": "", "b": ""])).target
        let adopted = try topology(["a": "a", "b": "b"])
        #expect(before.violation(of: adopted) != nil)
        let plan = try plan(from: before, to: adopted)
        #expect((1...64).contains(plan.moves.count))
        #expect(plan.target.replicas() == before.replicas())
        #expect(plan.target.primaries() == before.primaries())
    }

    /// Of the homes in these tests, only `o` includes shard 0.
    private func regionOfShard0(_ map: ShardMap) -> String { map.regions[map.owners[0].region] }

    @Test(
        "shard 0 stays with the arbiter while the cluster changes",
        arguments: [64, 256, 1_024], ["a", "b"])
    func globalShard(shards: Int, arbiter: String) throws {
        let keys = "arbiter-region: \(arbiter)"
        var map: ShardMap?
        for next in [
            try topology(["a": "", "b": ""], shards: shards, keys: keys),
            try topology(["a": "a", "b": "p"], shards: shards, keys: keys),
            try topology(["a": "a", "b": "p", "c": ""], shards: shards, nodes: 6, keys: keys),
            try topology(["a": "a", "b": "p", "d": "", "e": ""], shards: shards, keys: keys),
        ] {
            let made = try plan(from: map, to: next).target
            #expect(regionOfShard0(made) == arbiter)
            #expect(regionOfShard0(try plan(from: nil, to: next).target) == arbiter)
            map = ShardMap(nodes: made.nodes, regions: made.regions, owners: made.owners)
            #expect(try plan(from: map, to: next).moves.isEmpty)
        }
    }

    @Test("naming the arbiter's region trades shard 0 for one shard, and without it nothing moves")
    func globalAdoption() throws {
        let open = try topology(["a": "a", "b": "p"])
        let before = try plan(from: nil, to: open).target
        let (own, other) = regionOfShard0(before) == "a" ? ("a", "b") : ("b", "a")
        let same = try topology(["a": "a", "b": "p"], keys: "arbiter-region: \(own)")
        #expect(try plan(from: before, to: same).moves.isEmpty)

        let named = try topology(["a": "a", "b": "p"], keys: "arbiter-region: \(other)")
        #expect(before.violation(of: named) == .global)
        let moved = try plan(from: before, to: named)
        #expect(moved.moves.count == 2 && regionOfShard0(moved.target) == other)
        #expect(moved.target.replicas() == before.replicas())
        #expect(moved.target.primaries() == before.primaries())
        #expect(try plan(from: moved.target, to: open).moves.isEmpty)
    }

    @Test(
        "homes and global-region take precedence over the arbiter's region",
        arguments: [
            ("", "arbiter-region: a\nglobal-region: b", Topology.GlobalPlace.Reason.globalRegion),
            ("o", "arbiter-region: a", .homes), ("o", "global-region: b", .homes),
            ("o", "", .homes),
        ])
    func precedence(homes: String, keys: String, reason: Topology.GlobalPlace.Reason) throws {
        let topology = try topology(["a": "", "b": homes], keys: keys)
        #expect(topology.globalPlace?.reason == reason)
        #expect(regionOfShard0(try plan(from: nil, to: topology).target) == "b")
    }

    @Test(
        "a region that cannot hold shard 0 is an error with a remedy",
        arguments: [
            (
                "", "arbiter-region: c",
                ":5: arbiter-region: there is no region c; the regions are a, b"
            ),
            ("", "global-region: B", ":5: global-region: there is no region B"),
            ("o", "global-region: a", "belongs to the homes of region b"),
            ("p", "arbiter-region: b", "leaves it no room for shard 0"),
        ])
    func globalProblems(homes: String, keys: String, text: String) {
        let error = #expect(throws: StrictYAMLError.self) {
            try topology(["a": "", "b": homes], shards: 16, keys: keys)
        }
        #expect(error.map { "\($0)".contains(text) } == true, "\(String(describing: error))")
    }

    @Test(
        "homes that cannot be kept are an error with a remedy",
        arguments: [
            ("q", 256, "the homes a and q use the same shards; choose another name"),
            ("a", 256, "a is in the homes of two regions"),
            ("b", 8, "need 8 shards, but its weight gives it 4"),
            ("b, c, d", 32, "need 24 shards, but its weight gives it 16"),
            ("'b:1'", 256, "a region's name is needed"),
        ])
    func problems(homes: String, shards: Int, text: String) {
        let error = #expect(throws: StrictYAMLError.self) {
            try topology(["a": "a", "b": homes], shards: shards)
        }
        #expect(error.map { "\($0)".contains(text) } == true, "\(String(describing: error))")
    }
}
