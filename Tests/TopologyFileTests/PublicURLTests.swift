import StrictYAML
import Testing
import TopologyFiles

@Suite("A node's public address")
struct PublicURLTests {
    private func read(_ url: String) throws -> String? {
        let text = """
            {version: 1, cluster: c, shards: 64, replicas: 1, regions: [
              {name: r, nodes: [{name: n, zone: z, host: h, public: "\(url)"}]}]}
            """
        return try TopologyFile.read(text, file: "t.yaml").addresses[0].publicURL
    }

    @Test(
        "it is a scheme, a host and perhaps a port",
        arguments: ["https://a.test", "http://192.0.2.1:80", "http://[::1]", "https://[::1]:8443"])
    func accepted(url: String) throws {
        #expect(try read(url) == url)
        #expect(try read(url.uppercased() + "/") == url)
    }

    @Test(
        "anything else is an error",
        arguments: [
            "", "a.test", "ws://a", "https://", "https://a/v1", "https://u:p@a", "https://a:0",
            "https://a:70000", "https://a:", "http://::1", "http://[a]", "https://a?b",
        ])
    func rejected(url: String) { #expect(throws: StrictYAMLError.self) { try read(url) } }
}
