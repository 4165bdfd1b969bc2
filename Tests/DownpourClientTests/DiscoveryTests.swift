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

    @Test("a grab goes to its user's node, follows a moved shard, and leaves a broken node")
    func routes() async throws {
        let first = try await FakeNode(.send("+first"))
        let second = try await FakeNode { words, _ in
            words[1] == "last" ? .hangUp : .send("+second")
        }
        let client = try first.client(and: second) { $0.discoveryInterval = .milliseconds(5) }
        func node(_ rain: String) async throws -> String {
            try await client.call(Command.rainGrab(rain, user: "42").untyped).text()
        }
        for (owner, name) in [(first, "first"), (second, "second")] {
            let table = "*1\r\n*4\r\n+shard\r\n:0\r\n+resp\r\n+\(owner.address)"
            for node in [first, second] { node.fixed.withLock { $0["SHARDS"] = table } }
            var streak = 0
            try await until {
                streak = try await node("r") == name ? streak + 1 : 0
                return streak == 30
            }
        }
        #expect(try await node("last") == "first")
    }

    @Test("a call about an order goes to its shard's node, though another has an idle connection")
    func orderRoutes() async throws {
        let first = try await FakeNode(.send("+first"))
        let second = try await FakeNode(.send("+second"))
        let client = try first.client(and: second) { $0.discoveryInterval = .milliseconds(5) }
        let rows = [first, second].enumerated().map {
            "*4\r\n+shard\r\n:\($0)\r\n+resp\r\n+\($1.address)"
        }
        let table = (["*2"] + rows).joined(separator: "\r\n")
        for node in [first, second] { node.fixed.withLock { $0["SHARDS"] = table } }
        for (order, name) in [("10000g0000001", "first"), ("10001g0000001", "second")] {
            var streak = 0
            try await until {
                let node = try await client.call(Command.orderInfo(order).untyped).text()
                streak = node == name ? streak + 1 : 0
                return streak == 30
            }
        }
        await client.close()
    }

    @Test("an order's id names its shard, in the first argument or in the option ORDER")
    func orderShards() {
        let ids = ["1001z00000000", "13ZZZG0000001", "11zzzg0000001", "1001u00000000", "shop-1"]
        #expect(ids.map(Routes.shard(ofOrder:)) == [63, nil, 65_535, nil, nil])
        let order = "1001Z00000000"
        let requests = [
            Command.orderInfo(order).request,
            Command.paymentCreate(provider: "wx", fen: 1, for: .order(order)).request,
            Command.paymentCreate(provider: "wx", fen: 1, for: .wallet("user:1")).request,
            Command.stockInfo(order).request,
        ]
        #expect(requests.map(\.orderShard) == [63, 63, nil, nil])
        #expect(Routes(primaries: ["a"]).address(for: requests[0]) == nil)
    }

    @Test("a user with a region is served there")
    func regionalRoutes() {
        let routes = Routes(
            primaries: ["far", "b", "a", "far"],
            regions: ["a": "here", "b": "here", "far": "there"])
        func table(_ region: String?) -> [String?] {
            (UInt64(0)..<4).map { routes.address(ofUser: $0 << 62, region: region) }
        }
        #expect(table("here") == ["b", "b", "a", "a"])
        #expect(table("unknown") == ["far", "b", "a", "far"])
        #expect(Command.rainGrab("r@here", user: "1").request.userKey == nil)
    }
}
