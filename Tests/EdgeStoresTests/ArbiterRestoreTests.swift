import Arbiters
import EdgeCluster
import EdgeReconciler
import EdgeTypes
import Testing

@Suite("An arbiter that is older than the data directories")
struct ArbiterRestoreTests {
    private let nodes = ["a", "b", "c", "d"].map {
        ClusterNode(name: $0, region: "r", zone: "z", host: "h", http: 1, resp: 2, bus: 3, admin: 4)
    }

    /// `c` and `d` have joined, and `b` is forgotten.
    private var kept: ArbiterRecord {
        var target = PlacementTarget(members: [[3]], previous: [[1]])
        (target.version, target.retired) = (4, [1])
        target.topology.file = "# 春晚 🧧 'quoted' \\ ?\nversion: 1\n"
        target.noteChange("forget", ["- node b"], nowMs: 1)
        let holder = ReplicaID(node: 3, boot: 1)
        let row = ShardConfiguration(shard: 0, epoch: 9, primary: holder, members: [holder])
        return ArbiterRecord(
            nodes: nodes, target: target.decided, configurations: [row], forgotten: [1: 7])
    }

    @Test(
        "takes everything from the nodes that start once it is accepted",
        arguments: ArbiterKind.allCases)
    func catchesUp(_ kind: ArbiterKind) throws {
        try kind.with { place in
            let founding = ClusterFounding(
                cluster: "live", shards: 1, nodes: Array(nodes[..<2]),
                target: PlacementTarget(members: [[1]], previous: [[1]]))
            func start(_ number: Int) throws -> [ClusterNode] {
                try place.open().register(nodes[number], founding: founding, kept: kept)
            }
            _ = try place.open().register(nodes[0], founding: founding)
            let error = #expect(throws: StoreError.self) { try start(3) }
            #expect(error?.endsWithAcceptance == true)

            let arbiter = try #require(try place.open() as? any ServerArbiter)
            #expect(try arbiter.accept(without: []).awaited == ["a", "b"])
            for (number, awaited) in [(3, ["a", "c"]), (0, ["c"]), (2, [])] {
                #expect(throws: StoreError.self) { try arbiter.probe() }
                #expect(try start(number) == nodes)
                #expect(try arbiter.standing().awaited == awaited)
            }
            try arbiter.probe()
            var held = ArbiterRecord(target: try arbiter.target(after: 0))
            held.remember(try arbiter.read(after: 0))
            #expect(held == kept)

            // A removed node owes no report when it is wanted again.
            var next = try #require(kept.target)
            next.retired = []
            #expect(try arbiter.decide(next))
            try arbiter.probe()
        }
    }

    @Test("a directory's copy is read back, and no damaged one is believed")
    func file() throws {
        let bytes = try kept.fileBytes()
        #expect(try ArbiterRecord(fileBytes: bytes) == kept)
        for place in stride(from: 0, to: bytes.count, by: 7) {
            var flipped = bytes
            flipped[place] ^= 1
            for damaged in [flipped, Array(bytes[..<place])] {
                #expect(throws: StoreError.self) { try ArbiterRecord(fileBytes: damaged) }
            }
        }
    }
}
