import DownpourClient
import NodeRuntime
import RouteTestSupport
import Testing

@testable import EdgeAdmin

@Suite("Who may call the admin API")
struct AdminAccessTests {
    private static func tokens(_ options: inout NodeOptions) {
        options.adminToken = "writer"
        options.adminReadToken = "reader"
    }

    /// Every route as a request, with `1` for each parameter.
    private static func requests(_ node: InProcessNode) -> [String] {
        AdminServer.router(node.runner).routes.map { route in
            let segments = route.path.components.map(\.description)
            return "\(route.method) /"
                + segments.map { $0.contains("{") ? "1" : $0 }.joined(separator: "/")
        }
    }

    @Test("only health, metrics, the description and the console's files need no token")
    func openRoutes() async throws {
        try await InProcessNode.with(Self.tokens) { node in
            let client = RouteClient(AdminServer.responder(node.runner))
            var open: Set<String> = []
            for request in Self.requests(node) where !request.hasPrefix("GET /console") {
                if try await client.send(request).status != 401 { open.insert(request) }
            }
            #expect(
                open == [
                    "GET /", "GET /healthz", "GET /readyz", "GET /servingz", "GET /metrics",
                    "GET /openapi.yaml", "GET /openapi-client.yaml",
                ])
        }
    }

    @Test("the read token changes nothing, and reads neither journals nor backups")
    func readToken() async throws {
        try await InProcessNode.with(Self.tokens) { node in
            let client = RouteClient(AdminServer.responder(node.runner)).with(token: "reader")
            let denied = Self.requests(node).filter {
                !$0.hasPrefix("GET") || $0.contains("/v1/journal") || $0.contains("/v1/backup")
            }
            try #require(denied.contains("POST /v1/rains"))
            for request in denied {
                #expect(try await client.send(request, "{}").status == 403, "\(request)")
            }
            #expect(try await client.send("GET /v1/status").status == 200)
        }
    }

    @Test("a wrong token gets a challenge, and the admin token is accepted")
    func adminToken() async throws {
        try await withAdmin(Self.tokens) { admin in
            let wrong = try await admin.with(token: "writes").send("GET /v1/status")
            #expect(wrong.status == 401)
            #expect(wrong.headers[.wwwAuthenticate] == #"Bearer realm="downpour""#)
            let reply = try await admin.with(token: "writer").call("POST /v1/locks/l/break")
            #expect(reply["broken"] == .integer(0))
        }
    }

    @Test("without tokens, another site can neither change nor read anything")
    func otherSites() async throws {
        try await withAdmin { admin async throws in
            let change = "POST /v1/locks/l/break"
            #expect(try await admin.with("Origin", "http://shop.test").send(change).status == 403)
            #expect(try await admin.with("Origin", "http://127.0.0.1").send(change).status == 200)
            #expect(try await admin.with("Host", "shop.test").send("GET /v1/status").status == 403)
        }
    }

    @Test("an unknown path is 404, and another method is 405 with the allowed ones")
    func unknownRoutes() async throws {
        try await withAdmin { admin in
            #expect(try await admin.send("GET /v1/nothing").status == 404)
            let reply = try await admin.send("DELETE /v1/rains")
            #expect(reply.status == 405)
            #expect(reply.headers[.allow] == "GET, HEAD, POST, OPTIONS")
        }
    }
}
