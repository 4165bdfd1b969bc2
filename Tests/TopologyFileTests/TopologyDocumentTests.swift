import EdgeTypes
import Testing
import TopologyFiles

@Suite("The applied topology")
struct TopologyDocumentTests {
    private let text = """
        # 春晚
        version: 1
        cluster: live
        shards: 256
        replicas: 1
        arbiter-region: west
        regions:
          - name: east
            nodes:
              - {name: a, zone: z, host: a, weight: 1.005}
              - {name: b, zone: z, host: b}
          - name: west
            nodes:
              - {name: c, zone: z, host: c}

        """

    private func read(_ text: String) throws -> TopologyFile { try .read(text, file: "test") }

    private func document(placed: [UInt16] = [0, 1, 2], retired: [UInt16] = []) -> TopologyDocument
    {
        var target = PlacementTarget(members: placed.map { [$0] }, previous: [])
        (target.retired, target.topology.file) = (retired, text)
        let nodes = [("a", "east"), ("b", "east"), ("c", "west"), ("d", "east")].map {
            ClusterNode(
                name: $0, region: $1, zone: "z", host: $0, http: 7_600, resp: 7_601, bus: 7_602,
                admin: 7_603)
        }
        return TopologyDocument(target, nodes: nodes, ownFile: "", isInEtcd: false, homes: [])
    }

    @Test(
        "each edit is named with its follow-up, and is written back as it was read",
        arguments: [
            ["host: b", "host: '::1'", "~ node b (host: b → ::1)", "restart b"],
            ["host: b", "host: b, bus: 9", "~ node b (bus: 7602 → 9)", "restart b"],
            ["host: b", "host: b, cores: 4", "~ node b (cores: unset → 4)", "cores: 2 → 4"],
            [
                "host: b", "host: b, public: 'https://b'", "~ node b (public: unset → https://b)",
                "restart b",
            ],
            ["b, zone: z", "b, zone: 'null'", "~ node b (zone: z → null)", "restart b"],
            ["1.005", "0", "~ node a (weight: 1.005 → 0)"],
            [
                "replicas: 1", "replicas: 1\narbiter: etcd", "~ arbiter: store → etcd",
                "arbiter move",
            ],
            [
                "name: east", "name: east\n    homes: [east]",
                "~ region east (homes: unset → [east])", "restart a node",
            ],
            ["- {name: b, zone: z, host: b}", "", "- node b"],
        ])
    func edit(_ row: [String]) throws {
        var applied = document()
        applied.nodes[1].running.merge(["cores": "2", "public": ""]) { $1 }
        let file = try read(text.replacing(row[0], with: row[1]))
        let outline = TopologyOutline(file)
        #expect(try applied.outline().changes(to: outline) == [row[2]])
        #expect(applied.followUps(for: file).elementsEqual(row[3...]) { $0.contains($1) })
        #expect(try TopologyOutline(read(outline.text)) == outline)
    }

    @Test("a restart ends its follow-up, also if the node's CPUs or settings override the file")
    func overridden() throws {
        var applied = document()
        applied.nodes[1].running.merge(["cores": "2", "host": "10.0.0.7"]) { $1 }
        let file = try read(text.replacing("host: b", with: "host: b, cores: 4"))
        applied.nodes[1].overridden = ["host": "b"]
        #expect(applied.followUps(for: file) == ["restart b with this file (cores: 2 → 4)"])
        applied.nodes[1].overridden = ["host": "b", "cores": "4"]
        let steps = applied.followUps(for: file)
        #expect(steps.count == 1 && steps[0].hasPrefix("b runs with cores: 2, although"))
        #expect(
            applied.followUps(for: try read(text.replacing("host: b", with: "host: e")))
                == ["restart b with this file (host: 10.0.0.7 → e)"])
    }

    @Test("a node that got shards without a file is shown with its loops' ports")
    func loopPortsWithoutFile() throws {
        var applied = document(placed: [0, 1, 2, 3])
        applied.nodes[3].running.merge(["cores": "2", "loop-ports": "7610"]) { $1 }
        let shown = try read(applied.text())
        #expect(shown.addresses.first { $0.node == "d" }?.loopPorts == 7_610..<7_612)
    }

    @Test("the text keeps its comments until nodes change without a file")
    func shown() throws {
        #expect(try document().text() == text)
        #expect(try document().removals(by: read(text)) == ["d"])
        let changed = try read(document(placed: [0, 1, 3], retired: [2]).text())
        #expect(
            try TopologyOutline(read(text)).changes(to: TopologyOutline(changed)) == [
                "~ arbiter-region: west → unset", "- region west", "- node c",
                "+ node d (region: east, zone: z, host: d)",
            ])
    }

    @Test("what is stored has limits, and no notes of `topology show`")
    func stored() throws {
        #expect(
            try read((text + "\n#> version 3\n").replacing("\n", with: "\r\n")).storedText == text)
        let large = try read(text + String(repeating: "#", count: AppliedTopology.fileLimitBytes))
        #expect(large.storedText == TopologyOutline(large).text)
        var target = PlacementTarget(members: [], previous: [])
        for _ in 1...60 {
            target.noteChange("apply", Array(repeating: "+ node", count: 500), nowMs: 0)
            target = target.decided
        }
        #expect(target.topology.history.map(\.version) == Array(11...60))
        #expect(target.topology.history.last?.lines.last == "and 484 more")
    }
}
