import EdgeReconciler
import EdgeTypes
import Testing

@testable import Arbiters

@Suite struct ArbiterProbeTests {
    private func join(_ arbiter: any Arbiter) throws {
        let nodes = ["x", "y"].map {
            ClusterNode(
                name: $0, region: "r", zone: "z", host: "127.0.0.1", http: 1, resp: 2, bus: 3,
                admin: 4)
        }
        let target = PlacementTarget(members: [[0]], previous: [[0]])
        _ = try arbiter.register(
            nodes[0],
            founding: ClusterFounding(cluster: "live", shards: 1, nodes: nodes, target: target))
    }

    private func reason(_ arbiter: any Arbiter) -> ArbiterFailure.Reason? {
        do { try arbiter.probe() } catch { return ArbiterFailure(error).reason }
        return nil
    }

    @Test("probes give readers no news", arguments: ArbiterKind.allCases)
    func invisible(_ kind: ArbiterKind) throws {
        try kind.with { place in
            let (prober, reader) = (try place.open(), try place.open())
            try join(prober)
            let revision = try reader.read(after: 0).revision
            for _ in 0..<3 { try prober.probe() }
            let (news, target) = try reader.poll(after: revision, version: 1)
            #expect(news == ArbiterNews(configurations: [], revision: revision))
            #expect(target == nil)
        }
    }

    @Test(
        "facts reach every reader, and a reply stops a roll call", arguments: ArbiterKind.allCases)
    func facts(_ kind: ArbiterKind) throws {
        try kind.with { place in
            let (writer, reader) = (try place.open(), try place.open())
            try join(writer)
            let first = try reader.poll(after: 0, version: 1).0
            #expect(first.facts == ClusterFacts())
            _ = try writer.record(.agree(17))
            // More than one row holds on MySQL.
            let homes = Set((0..<100).compactMap { HomeRegion("region-\($0)".utf8) })
            _ = try writer.record(.add(homes: homes, forgotten: [:]))
            _ = try writer.record(.call([0, 1], id: 5))
            _ = try reader.record(.reply(0))
            #expect(try writer.record(.forget([0: 8, 1: 9], call: 5)).forgotten.isEmpty)
            let facts = try writer.record(.forget([1: .max], call: 5))
            #expect(facts.agreedProtocol == 17 && facts.forgotten == [1: .max])
            #expect(facts.homes == homes)
            #expect(try reader.poll(after: first.revision, version: 1).0.facts == facts)
        }
    }

    @Test("a probe goes through etcd's log, and adds nothing to its history")
    func history() throws {
        let server = try EtcdServer()
        let arbiter = EtcdArbiter(try server.newArbiter())
        func position() throws -> (index: Int64, revision: Int64) {
            try arbiter.use { (try $0.raftIndex() ?? 0, try $0.refresh()) }
        }
        let before = try position()
        for _ in 0..<5 { try arbiter.probe() }
        let after = try position()
        #expect(after.index >= before.index + 5)
        #expect(after.revision == before.revision)
        #expect(reason(EtcdArbiter(try server.newAddress())) == .missing)
    }

    @Test("a probe fails while nodes have yet to report", arguments: [ArbiterKind.mysql, .etcd])
    func awaited(_ kind: ArbiterKind) throws {
        try kind.with { place in
            let node = try place.open()
            try join(node)
            _ = try place.open().accept(without: [])
            #expect(reason(node) == .awaitsReports)
            _ = try place.open().accept(without: ["y"])
            #expect(reason(node) == nil)
        }
    }

    @Test("the override of the freeze is stored with its target", arguments: ArbiterKind.allCases)
    func overrideIsStored(_ kind: ArbiterKind) throws {
        try kind.with { place in
            let arbiter = try place.open()
            try join(arbiter)
            var target = try #require(try arbiter.target(after: 0))
            #expect(!target.ignoresFreeze)
            (target.retired, target.ignoresFreeze) = ([1], true)
            #expect(try arbiter.decide(target))
            target.version += 1
            #expect(try place.open().target(after: 0) == target)
            target.pause()
            #expect(!target.ignoresFreeze && target.storedRetired == [1])
        }
    }

    @Test("a server without a name is recognised only by its files", arguments: ["unknown", ":"])
    func nameless(_ name: String) {
        let pin = ServerPin(server: name, files: "1 2026-01-01 10:00:00 /data/")
        #expect(pin.identifiesServer && pin.matches(pin))
        #expect(!pin.matches(ServerPin(server: name, files: "2 2026-01-01 10:00:07 /data/")))
        let blank = ServerPin(server: name)
        #expect(!blank.identifiesServer && !blank.matches(blank))
    }
}
