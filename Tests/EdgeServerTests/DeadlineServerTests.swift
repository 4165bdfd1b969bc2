import EdgeMachine
import EdgeTypes
import NIOCore
import Testing

@testable import EdgeServer

extension ServerTests {
    @Suite("Requests that run out of time", .serialized)
    struct Deadlines {
        private let durable = TestCore.Behaviour(isDurable: true)

        /// Waits until the cores have executed `requests`, and lets the timeout pass on one loop.
        private func expire(_ server: TestServer, loop index: Int = 0, after requests: UInt64)
            async throws
        {
            try #require(
                try await eventually { try await server.statistics().requests >= requests })
            let loop = server.loops[index]
            try await loop.eventLoop.submit {
                for _ in 0..<loop.limits.requestTimeout.ms / RequestTimeout.sweepMs {
                    loop.sweepDeadlines()
                }
            }.get()
        }

        private func words(_ client: TestClient, _ count: Int) throws -> [String] {
            try (0..<count).map { _ in String(try client.value().prefix { $0 != " " }) }
        }

        @Test("held replies become UNKNOWN, and the replies between them stay")
        func held() async throws {
            try await withServer(behaviour: durable, commitsAtOnce: false) { server in
                let client = try server.resp()
                try client.send(
                    "RAIN.GRAB r 1\r\nRAIN.GRAB r 2\r\nPING\r\nRAIN.GRAB r 3\r\nECHO x\r\n")
                try await expire(server, after: 3)
                #expect(try words(client, 5) == ["-UNKNOWN", "-UNKNOWN", "+PONG", "-UNKNOWN", "x"])
                server.journals[0].commit()
                #expect(try client.command("PING") == "+PONG")
            }
        }

        @Test("a reply that was committed in time keeps its result")
        func committedStays() async throws {
            var settings = TestServer.settings
            settings.limits.requestsPerStep = 1
            try await withServer(settings, behaviour: durable, commitsAtOnce: false) { server in
                let client = try server.resp()
                try client.send("RAIN.GRAB r 1\r\nRAIN.GRAB r 2\r\nRAIN.GRAB r 3\r\n")
                try #require(try await eventually { server.journals[0].submitted == 3 })
                server.journals[0].commit(upTo: 1)
                try await expire(server, after: 3)
                #expect(try words(client, 3) == ["[granted", "-UNKNOWN", "-UNKNOWN"])
            }
        }

        @Test("EXEC keeps its array, with an error for each held command")
        func transaction() async throws {
            try await withServer(behaviour: durable, commitsAtOnce: false) { server in
                let client = try server.resp()
                try client.send("RAIN.GRAB r 1\r\nMULTI\r\nRAIN.GRAB r 2\r\nPING\r\nEXEC\r\n")
                try await expire(server, after: 2)
                #expect(try words(client, 4) == ["-UNKNOWN", "+OK", "+QUEUED", "+QUEUED"])
                #expect(try client.line() == "*2")
                #expect(try words(client, 2) == ["-UNKNOWN", "+PONG"])
            }
        }

        @Test("a reply that another loop sends too late is dropped")
        func lateReply() async throws {
            var behaviour = durable
            behaviour.cores = 2
            try await withServer(loops: 2, behaviour: behaviour, commitsAtOnce: false) { server in
                let client = try server.resp()
                // One of them is forwarded, whichever loop has the connection.
                try client.send("RAIN.GRAB r 1\r\nRAIN.GRAB r 2\r\n")
                for loop in 0..<2 { try await expire(server, loop: loop, after: 3) }
                #expect(try words(client, 2) == ["-UNKNOWN", "-UNKNOWN"])
                try client.send("RAIN.GRAB r 3\r\nRAIN.GRAB r 4\r\n")
                try #require(try await eventually { try await server.statistics().requests == 6 })
                for journal in server.journals { journal.commit() }
                #expect(try client.value().hasPrefix("[granted 100 3 "))
                #expect(try client.value().hasPrefix("[granted 100 4 "))
            }
        }

        @Test("each held HTTP request gets a 504 with its own headers")
        func http() async throws {
            try await withServer(behaviour: durable, commitsAtOnce: false) { server in
                let client = try server.http()
                let grab = "POST /v1/rains/r/grab HTTP/1.1\r\nHost: a\r\nX-User: 42\r\n"
                try client.send(
                    String(repeating: grab + "\r\n", count: 9)
                        + "GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n"
                        + grab + "Connection: close\r\n\r\n")
                try await expire(server, after: 10)
                let replies = try (0..<11).map { _ in try client.response() }
                #expect(replies.map(\.status) == Array(repeating: 504, count: 9) + [200, 504])
                #expect(replies.firstIndex { $0.headers["connection"] == "close" } == 10)
                #expect(try client.rest() == "")
            }
        }

        @Test("replies whose commit has failed become UNKNOWN at once, on an open connection")
        func failed() async throws {
            try await withServer(behaviour: durable, commitsAtOnce: false) { server in
                let (client, loop) = (try server.resp(), server.loops[0])
                try client.send("RAIN.GRAB r 1\r\nPING\r\n")
                try #require(try await eventually { server.journals[0].submitted == 1 })
                try await loop.eventLoop.submit { loop.failAll() }.get()
                #expect(try words(client, 2) == ["-UNKNOWN", "+PONG"])
                #expect(try client.command("PING") == "+PONG")
            }
        }

        @Test("a stalled disk ends the pause for its backlog, and the node says it does not serve")
        func backlog() async throws {
            try await withServer(behaviour: durable, commitsAtOnce: false) { server in
                let (client, balancer) = (try server.resp(), try server.http())
                let check = "GET /servingz HTTP/1.1\r\nHost: a\r\n\r\n"
                #expect(try balancer.request(check).status == 200)
                server.journals[0].setOverBacklog(true)
                try client.send("RAIN.GRAB r 1\r\n")
                try await expire(server, after: 1)
                #expect(try words(client, 1) == ["-UNKNOWN"])
                #expect(try client.command("PING") == "+PONG")
                #expect(try balancer.request(check).status == 503)
            }
        }
    }
}
