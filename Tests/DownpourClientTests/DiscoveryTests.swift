import Synchronization
import Testing

@testable import DownpourClient

@Suite("Discovery of nodes", .timeLimit(.minutes(2)))
struct DiscoveryTests {
    private final class Listing: Sendable {
        let reply = Mutex("*0")

        func set(_ nodes: [(node: FakeNode, region: String, serving: Int)]) {
            let maps = nodes.map {
                "*10 +name +n +state +alive +resp +\($0.node.address) +region +\($0.region) +serving :\($0.serving)"
            }
            let text = (["*\(nodes.count)"] + maps).joined(separator: " ")
            reply.withLock { $0 = text.replacing(" ", with: "\r\n") }
        }

        func node(_ name: String) async throws -> FakeNode {
            try await FakeNode { [self] words, _ in
                .send(words[0] == "NODES" ? reply.withLock { $0 } : "+\(name)")
            }
        }
    }

    @Test("calls go to the client's region while a node serves there")
    func followsTheList() async throws {
        let listing = Listing()
        let (far, near) = (try await listing.node("far"), try await listing.node("near"))
        listing.set([(far, "a", 1), (near, "b", 1)])
        let client = try far.client { ($0.region, $0.discoveryInterval) = ("b", .milliseconds(5)) }
        try await until { try await client.call(.info()) == "near" }
        for _ in 0..<20 { #expect(try await client.call(.info()) == "near") }

        listing.set([(far, "a", 1), (near, "b", 0)])
        try await until {
            let name = try await client.call(.info())
            return await client.breakers().count == 1 && name == "far"
        }
        await client.close()
    }
}
