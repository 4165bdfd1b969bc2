import DownpourClient
import RouteTestSupport
import Testing

@testable import EdgeAdmin

@Suite("The admin API's commands")
struct AdminRouteTests {
    private static let rain = #"{"id":"r","amount":"¥10.00","count":10}"#
    private static let sale = #"{"sku":"s","units":10,"price":500}"#

    @Test("a rain is created once, paused, listed and closed")
    func rains() async throws {
        try await withAdmin { admin in
            try await admin.call("POST /v1/rains", Self.rain)
            try await admin.call("POST /v1/rains", Self.rain)
            let other = try await admin.send("POST /v1/rains", #"{"id":"r","amount":5,"count":5}"#)
            #expect((other.status, other.problem) == (409, "exists"))
            try await admin.call("POST /v1/rains/r/pause")
            #expect(try await admin.call("GET /v1/rains/r")["state"] == .text("paused"))
            #expect(try await admin.call("GET /v1/rains").elements.last == .array([.text("r")]))
            try await admin.call("POST /v1/rains/r/close")
            try await waitUntil("the rain is closed") {
                try await admin.call("GET /v1/rains/r")["state"] == .text("closed")
            }
        }
    }

    @Test("a user's claims are looked up in the user's region")
    func claimsInRegion() async throws {
        try await InProcessNode.with { node in
            let admin = RouteClient(AdminServer.responder(node.runner))
            try await admin.call(
                "POST /v1/rains", #"{"id":"r","amount":9,"count":4,"regions":"a=1,b=1"}"#)
            let edge = try DownpourClient(.init(nodes: [node.respAddress]))
            _ = try await edge.call(.rainGrab("r", user: "7", region: "b"))
            await edge.close()
            for (region, count) in [("a", 0), ("b", 1)] {
                let claims = try await admin.call("GET /v1/rains/r/claims?user=7&region=\(region)")
                #expect(claims.elements.count == count, "\(region)")
            }
        }
    }

    @Test("a dry run creates nothing")
    func dryRun() async throws {
        try await withAdmin { admin in
            let reply = try await admin.call(
                "POST /v1/stock", #"{"sku":"s","units":10,"dryRun":true}"#)
            #expect(reply["outcome"] == .text("created"))
            #expect(try await admin.send("GET /v1/stock/s").status == 404)
        }
    }

    @Test("a refill needs a key, and counts once however often it is sent")
    func refill() async throws {
        try await withAdmin { admin in
            try await admin.call("POST /v1/stock", Self.sale)
            let (request, body) = ("POST /v1/stock/s/refill", #"{"units":5}"#)
            #expect(try await admin.send(request, body).status == 400)
            for _ in 1...2 { try await admin.with("Idempotency-Key", "k").call(request, body) }
            #expect(try await admin.call("GET /v1/stock/s")["available"] == .integer(15))
        }
    }

    @Test("an order is extended, paid once and refunded no further than its price")
    func orders() async throws {
        try await InProcessNode.with { node in
            let admin = RouteClient(AdminServer.responder(node.runner))
            try await admin.call("POST /v1/stock", Self.sale)
            let edge = try DownpourClient(.init(nodes: [node.respAddress]))
            let reserved = try await edge.call(.stockReserve("s", user: "7", quantity: 1))
            await edge.close()
            let order = "/v1/orders/\(try #require(reserved.order))"
            let steps = [
                ("extend", #"{"request":"e","seconds":60}"#, "extended"),
                ("pay", #"{"payment":"p","fen":500}"#, "paid"),
                ("pay", #"{"payment":"p","fen":500}"#, "repeat"),
                ("refund", #"{"request":"a","fen":300}"#, "refunded"),
                ("refund", #"{"request":"a","fen":300}"#, "repeat"),
            ]
            for (action, body, outcome) in steps {
                let reply = try await admin.call("POST \(order)/\(action)", body)
                #expect(reply["outcome"] == .text(outcome), "\(action) \(body)")
            }
            let tooMuch = try await admin.send(
                "POST \(order)/refund", #"{"request":"b","fen":300}"#)
            #expect((400..<500).contains(tooMuch.status))
            #expect(try await admin.call("GET \(order)")["state"] == .text("paid"))
        }
    }

    @Test("a transfer is made once, and never overdraws a wallet")
    func wallets() async throws {
        try await withAdmin { admin in
            let topUp = #"{"from":"external:bank","to":"user:7","fen":100,"request":"a"}"#
            try await admin.call("POST /v1/transfers", topUp)
            #expect(try await admin.call("POST /v1/transfers", topUp)["outcome"] == .text("repeat"))
            try await waitUntil("the credit arrives") {
                try await admin.call("GET /v1/wallets/user:7")["balance"] == .integer(100)
            }
            let reply = try await admin.call(
                "POST /v1/transfers", #"{"from":"user:7","to":"user:8","fen":101,"request":"b"}"#)
            #expect(reply["outcome"] == .text("insufficient"))
        }
    }

    @Test("a lock has one owner until an operator breaks it")
    func locks() async throws {
        try await withAdmin { admin async throws in
            func acquire(_ owner: String) async throws -> String? {
                try await admin.call(
                    "POST /v1/locks/l/acquire", #"{"owner":"\#(owner)","ttl":600000}"#)["outcome"]?
                    .text
            }
            #expect(try await acquire("ann") == "acquired")
            #expect(try await acquire("bob") == "busy")
            #expect(try await admin.call("POST /v1/locks/l/break")["broken"] == .integer(1))
            #expect(try await acquire("bob") == "acquired")
        }
    }

    @Test("an open room shows its host and title")
    func rooms() async throws {
        try await withAdmin { admin in
            try await admin.call("POST /v1/rooms/lobby/open", #"{"host":"7","title":"晚间专场"}"#)
            let room = try await admin.call("GET /v1/rooms/lobby")
            #expect(room["title"] == .text("晚间专场"))
            #expect(room["host"] == .text("7"))
        }
    }

    @Test(
        "a wrong request gets a problem that says what is wrong",
        arguments: [
            ("POST /v1/rains", #"{"id":"r","amount":10}"#, 400, "count"),
            ("POST /v1/rains", #"{"id":"r","amount":10,"count":1,"colour":1}"#, 400, "colour"),
            ("POST /v1/stock", #"{"sku":"s","units":"many"}"#, 400, "units"),
            ("POST /v1/stock", "{", 400, "JSON"),
            ("POST /v1/rains/gone/close", "{}", 404, "rain"),
            ("POST /v1/orders/1/pay", "{}", 400, "payment"),
            ("POST /v1/locks/l/acquire", #"{"owner":"ann","ttl":0}"#, 400, "ttl"),
            ("POST /v1/rooms/lobby/mute", #"{"user":"7"}"#, 400, "seconds"),
        ])
    func problems(request: String, body: String, status: Int, word: String) async throws {
        try await withAdmin { admin in
            let reply = try await admin.send(request, body)
            #expect(reply.status == status)
            #expect(reply.headers[.contentType] == "application/problem+json")
            #expect(reply["detail"]?.text?.contains(word) == true, "\(reply.text)")
        }
    }
}
