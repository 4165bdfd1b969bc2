import Coordinator
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Foundation
import NIOCore
import Testing

@testable import EdgeServer

extension ServerTests {
    @Suite("What a crowd costs each HTTP route", .serialized)
    struct RouteCosts {
        private static func source(_ path: String) throws -> String {
            let folder = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
            return try String(
                contentsOf: folder.appendingPathComponent("../../Sources/" + path), encoding: .utf8)
        }

        /// The manual's table of routes.
        private static func documented() throws -> [(target: String, cells: [String])] {
            let order = OrderID(shard: 1, number: 5).text
            return try source("Manual/reference/HTTP.md").components(separatedBy: "\n")
                .filter { $0.hasPrefix("| `GET ") || $0.hasPrefix("| `POST ") }
                .flatMap { row in
                    let cells = row.components(separatedBy: " | ")
                    return cells[0].split { "` ?".contains($0) }.filter { $0.hasPrefix("/") }.map {
                        (
                            $0.replacing("{order}", with: order).filter { !"{}".contains($0) },
                            cells
                        )
                    }
                }
        }

        private static func request(_ target: String, user: Int) -> String {
            let method = HTTPRoute(target: target).method == .get ? "GET" : "POST"
            return
                "\(method) \(target) HTTP/1.1\r\nHost: a\r\nX-User: \(user)\r\nIdempotency-Key: k\r\n"
                + "Content-Type: application/json\r\nContent-Length: 9\r\n\r\n{\"qty\":1}"
        }

        private static func call(_ target: String, users: Range<Int>, _ client: TestClient) throws
            -> [TestClient.Response]
        {
            try client.send(users.map { request(target, user: $0) }.joined())
            return try users.map { _ in try client.response() }
        }

        @Test("the manual has every route, with its declared cost and class")
        func declarations() throws {
            var names: Set<Substring> = ["unknown", "badID"]
            for (target, cells) in try Self.documented() {
                let route = HTTPRoute(target: target)
                names.insert("\(route)".prefix(while: \.isLetter))
                let declared =
                    switch route.crowdCost {
                    case .local: "local"
                    case .usersShard: "user's shard"
                    case .shared: "shared"
                    case .limited(let rate): "\(rate)/s"
                    }
                #expect(cells[1].filter { $0 != "," } == declared, "\(target)")
                #expect(cells[2] == route.importance.name, "\(target)")
            }
            let cases = try Self.source("Node/EdgeServer/HTTP/HTTPRoute.swift")
                .components(separatedBy: "\n    case ").dropFirst()
            #expect(names == Set(cases.map { $0.prefix(while: \.isLetter) }))
        }

        @Test(
            "a local route does not reach the core, a user's once for each call, and a shared one seldom"
        )
        func requestsToTheCore() async throws {
            try await withServer { server in
                for (target, _) in try Self.documented() {
                    let route = HTTPRoute(target: target)
                    let expected: ClosedRange<UInt64>
                    switch (route, route.crowdCost) {
                    // The first two need a WebSocket's headers and a real core.
                    case (.webSocket, _), (.rooms, _), (_, .limited): continue
                    // A phone cannot sign a callback.
                    case (_, .local), (.payment, _): expected = 0...0
                    case (_, .usersShard): expected = 100...100
                    case (_, .shared): expected = 1...20
                    }
                    let before = try await server.statistics().requests
                    _ = try Self.call(target, users: 1..<101, server.http())
                    let count = try await server.statistics().requests - before
                    #expect(expected.contains(count), "\(target)")
                }
            }
        }

        @Test("a limited route is shed beyond its declared rate, with a time to come back")
        func limits() async throws {
            var settings = TestServer.settings
            settings.clock = { [now = settings.clock()] in now }
            try await withServer(settings) { server in
                for (target, _) in try Self.documented() {
                    let route = HTTPRoute(target: target)
                    guard case .limited(let rate) = route.crowdCost else { continue }
                    let (loop, label) = (server.loops[0], CommandLabel(route: route))
                    // The first call makes the bucket, and then others leave three tokens in it.
                    _ = try Self.call(target, users: 1..<2, server.http())
                    try await loop.eventLoop.submit {
                        for user in 4..<UInt64(2 * rate) {
                            _ = loop.access.routes.admit(
                                .route(label), of: user, perSecond: rate, nowMs: loop.nowMs)
                        }
                    }.get()
                    let replies = try Self.call(target, users: 1..<5, server.http())
                    #expect(
                        replies.map { $0.body.contains("takes \(rate) requests") } == [
                            false, false, false, true,
                        ])
                    #expect(replies[3].status == 503 && replies[3].headers["retry-after"] != nil)
                }
            }
        }

        @Test("greedy users share half of a route's rate, which comes back with time")
        func oneUser() {
            var limits = RouteLimits()
            func admitted(_ user: UInt64, atMs nowMs: Int64) -> Int {
                (0..<99).count { _ in limits.admit(.archived, of: user, perSecond: 10, nowMs: nowMs)
                }
            }
            #expect([1, 2, 3].map { admitted($0, atMs: 0) } == [11, 1, 1])
            #expect(admitted(1, atMs: 1_000) == 6)
        }

        @Test("later callers pass a read that hangs, and its own caller still gets its result")
        func slowRead() async throws {
            try await withServer { server in
                let loop = server.loops[0]
                try await loop.eventLoop.submit {
                    var open: [(CoreAnswer) -> Void] = []
                    var results: [Int: CoreAnswer] = [:]
                    let reads = LoopReads<Int>(loop.coordinator) { open.append($1) }
                    for caller in 1...3 { reads.ask(0, isPaced: false) { results[caller] = $0 } }
                    reads.sweep()
                    #expect(open.count == 1)
                    reads.sweep()
                    open.popLast()?(.ok)
                    open.popLast()?(.body(.null))
                    #expect(results == [1: .body(.null), 2: .ok, 3: .ok])
                    #expect(reads.counts.waiting == 0)
                }.get()
            }
        }
    }
}
