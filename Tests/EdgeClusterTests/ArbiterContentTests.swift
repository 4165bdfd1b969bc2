import EdgeCluster
import EdgeTypes
import Testing

@Suite("The rules of a restored arbiter")
struct ArbiterContentTests {
    private func node(_ number: Int) -> ClusterNode {
        ClusterNode(
            name: "n\(number)", region: "r", zone: "z", host: "h", http: 1, resp: 2, bus: 3,
            admin: 4)
    }

    /// A cluster with one shard, whose epoch is the target's version.
    private func record(nodes: Int, version: Int64, holder: UInt16, retired: [UInt16] = [])
        -> ArbiterRecord
    {
        var target = PlacementTarget(members: [[holder]], previous: [[0]])
        (target.version, target.retired) = (version, retired)
        let process = ReplicaID(node: UInt64(holder), boot: 5)
        let row = ShardConfiguration(
            shard: 0, epoch: UInt32(version), primary: process, members: [process])
        return ArbiterRecord(nodes: (0..<nodes).map(node), target: target, configurations: [row])
    }

    @Test(
        "nodes that joined after the copy keep their numbers, in any order of starts",
        arguments: [[3, 2, 1, 0], [0, 1, 3, 2], [1, 3, 0, 2]])
    func grown(_ order: [Int]) throws {
        let latest = record(nodes: 4, version: 2, holder: 3)
        var arbiter = ArbiterContent(record(nodes: 2, version: 1, holder: 0))
        #expect(throws: ArbiterRejection.olderThanDisk) {
            try arbiter.register(node(order[0]), kept: latest)
        }
        try arbiter.accept(without: [])
        for number in order {
            #expect(throws: ArbiterRejection.awaitsReports(arbiter.awaited)) {
                try arbiter.register(node(9), kept: nil)
            }
            #expect(try arbiter.register(node(number), kept: latest) == number)
        }
        #expect(arbiter == ArbiterContent(latest))
        #expect(try arbiter.register(node(9), kept: nil) == 4)
    }

    @Test(
        "a running node gives the addresses of nodes that have not reported",
        arguments: [true, false])
    func addresses(isRunning: Bool) throws {
        var known = record(nodes: 3, version: 1, holder: 0)
        var arbiter = ArbiterContent(known)
        try arbiter.accept(without: [])
        try arbiter.register(node(2), kept: known)
        for number in 0..<3 { known.nodes[number].host = "new" }
        var memory = ArbiterMemory()
        (memory.own, memory.known) = (known.nodes[0], known)
        if !isRunning { memory.attend(known.nodes[0], kept: known, generation: 0) }
        try memory.report(to: &arbiter)
        #expect(arbiter.record.nodes.map(\.host) == ["new", isRunning ? "new" : "h", "h"])
        #expect(arbiter.awaited == ["n1"])
    }

    @Test("a removed node is awaited only while it holds a shard and is not forgotten")
    func shrunk() throws {
        var arbiter = ArbiterContent(record(nodes: 3, version: 1, holder: 2))
        try arbiter.accept(without: [])
        var known = record(nodes: 3, version: 2, holder: 1, retired: [1, 2])
        try arbiter.report(known, from: node(0))
        #expect(arbiter.awaited == ["n1"])
        known.forgotten = [1: 5]
        try arbiter.report(known, from: node(0))
        try arbiter.beginDeciding()
        #expect(arbiter == ArbiterContent(known))
    }

    @Test("the disk of a node that the arbiter went on without changes nothing")
    func absent() throws {
        let copy = record(nodes: 2, version: 1, holder: 0)
        var arbiter = ArbiterContent(copy)
        try arbiter.accept(without: ["n1"])
        var kept = record(nodes: 2, version: 7, holder: 1)
        kept.target = copy.target
        try arbiter.register(node(1), kept: kept)
        #expect(arbiter.record == copy)
    }

    @Test("a directory whose number belongs to another node is rejected")
    func renumbered() throws {
        var arbiter = ArbiterContent(record(nodes: 2, version: 1, holder: 0))
        try arbiter.register(node(9), kept: nil)
        let (before, kept) = (arbiter, record(nodes: 3, version: 1, holder: 0))
        let rejection = ArbiterRejection.renumbered("n2", number: 2)
        #expect(throws: rejection) { try arbiter.register(node(2), kept: kept) }
        #expect(throws: rejection) { try arbiter.report(kept, from: node(2)) }
        #expect(arbiter == before)
    }
}
