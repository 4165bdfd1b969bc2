import StrictYAML
import Testing
import TopologyFiles

@Suite("The ports of a node's event loops")
struct LoopPortsTests {
    private func read(_ cluster: String, second: String) throws -> TopologyFile {
        let text = """
            {version: 1, cluster: c, shards: 64, replicas: 1, \(cluster), regions: [
              {name: r, nodes: [{name: a, zone: z, host: h}, {name: b, zone: z, \(second)}]}]}
            """
        return try TopologyFile.read(text, file: "t.yaml")
    }

    @Test(
        "a node has one for each loop, and keeps them when the file is rewritten",
        arguments: [
            ("host: i", 7_610..<7_614), ("host: i, cores: 2", 7_610..<7_612),
            ("host: i, loop-ports: 65532", 65_532..<65_536),
        ])
    func ranges(second: String, ports: Range<Int>) throws {
        let file = try read("cores: 4, loop-ports: 7610", second: second)
        #expect(file.addresses.map(\.loopPorts) == [7_610..<7_614, ports])
        let rewritten = try TopologyFile.read(TopologyOutline(file).text, file: "t.yaml")
        #expect(rewritten.addresses == file.addresses)
    }

    @Test(
        "ports that overlap or do not exist are an error",
        arguments: [
            ("cores: 4, loop-ports: 7597", "host: i", "h:7600 is taken"),
            (
                "cores: 4, loop-ports: 7610", "host: h, http: 1, resp: 2, bus: 3, admin: 4",
                "h:7610 is taken"
            ),
            ("cores: 4, loop-ports: 65533", "host: i", "above 65535"),
            ("loop-ports: 7610", "host: i", "no cores"),
        ])
    func errors(cluster: String, second: String, text: String) {
        let error = #expect(throws: StrictYAMLError.self) { try read(cluster, second: second) }
        #expect(error.map { "\($0)".contains(text) } == true)
    }
}
