import DownpourClient
import RouteTestSupport
import Testing

@testable import Market

@Suite("The market's accounts and listings")
struct AccountRouteTests {
    @Test("an address is registered once, in any case, and signs in only with its password")
    func signingIn() async throws {
        try await TestMarket.with { market in
            let ann = try await market.user("ann")
            let again = try await market.guest.send(
                "POST /v1/accounts",
                #"{"email":"ANN@example.com","password":"12345678","name":"A"}"#)
            #expect((again.status, again.problem) == (409, "email-taken"))
            let wrong = try await market.guest.send(
                "POST /v1/sessions", #"{"email":"ann@example.com","password":"wrong horse"}"#)
            #expect(wrong.status == 401)
            let session = try await market.guest.call(
                "POST /v1/sessions", #"{"email":"Ann@example.com","password":"correct horse"}"#)
            #expect(session["account"]?["id"] == .integer(ann.id))
        }
    }

    @Test("a refresh can be repeated for a short time, and signing out ends the tokens")
    func sessions() async throws {
        try await TestMarket.with { market in
            let ann = try await market.user("ann")
            func send(_ step: String, _ token: String) async throws -> RouteClient.Reply {
                try await market.guest.send(
                    "POST /v1/sessions/\(step)", #"{"refreshToken":"\#(token)"}"#)
            }
            func next(_ token: String) async throws -> String {
                try #require(await send("refresh", token)["refreshToken"]?.text)
            }
            let second = try await next(ann.refreshToken)
            #expect(try await next(ann.refreshToken) == second)
            let third = try await next(second)
            #expect(try await send("refresh", ann.refreshToken).status == 401)
            try market.setClock(toMs: market.platform.clock.nowMs + Sessions.graceMs + 1_000)
            #expect(try await send("refresh", second).status == 401)

            // The device signs out with the token that it has, and never got the last one.
            let lost = try await next(third)
            #expect(try await send("end", third).status == 204)
            for token in [third, lost] { #expect(try await send("refresh", token).status == 401) }
            try await ann.api.call("DELETE /v1/me/sessions")
            #expect(try await ann.api.send("GET /v1/me").status == 401)
        }
    }

    @Test("operators' routes reject guests and sellers")
    func operatorRoutes() async throws {
        let requests = [
            "GET /v1/accounts", "PUT /v1/accounts/1/roles", "PUT /v1/accounts/1/tags",
            "GET /v1/review-queue", "POST /v1/listings/1/approval", "POST /v1/listings/1/rejection",
            "GET /v1/jobs", "POST /v1/offers", "PUT /v1/prices", "POST /v1/search/index/rebuild",
            "GET /v1/orders?role=operator",
        ]
        try await TestMarket.with { market in
            let seller = try await market.user("sam", as: .seller)
            for request in requests {
                #expect(try await market.guest.send(request, "{}").status == 401, "\(request)")
                #expect(try await seller.api.send(request, "{}").status == 403, "\(request)")
            }
        }
    }

    @Test("a wrong field is named in the problem")
    func fields() async throws {
        let bodies = [
            "email": #"{"email":"ann","password":"12345678","name":"A"}"#,
            "password": #"{"email":"a@example.com","password":"short","name":"A"}"#,
            "name": #"{"email":"a@example.com","password":"12345678","name":" "}"#,
            "admin": #"{"email":"a@example.com","password":"12345678","name":"A","admin":true}"#,
            "body": "[",
        ]
        try await TestMarket.with { market in
            for (field, body) in bodies {
                let reply = try await market.guest.send("POST /v1/accounts", body)
                #expect((reply.status, reply["field"]?.text) == (400, field))
            }
        }
    }

    @Test("a listing is public from its approval until it is edited")
    func review() async throws {
        try await TestMarket.with { market in
            let seller = try await market.user("sam", as: .seller)
            let listing = "/v1/listings/\(try await market.publish(by: seller))"
            #expect(try await market.guest.send("GET \(listing)").status == 200)
            let rival = try await market.user("rita", as: .seller)
            #expect(try await rival.api.send("PUT \(listing)", TestMarket.car).status == 403)
            try await seller.api.call("PUT \(listing)", TestMarket.car)
            #expect(try await market.guest.send("GET \(listing)").status == 404)
            #expect(try await seller.api.call("GET \(listing)")["state"] == .text("pending"))
        }
    }

    @Test("no account is registered with a wallet region that the edge does not know")
    func unknownRegion() async throws {
        try await TestMarket.with(["WALLET_REGION": "mars"]) { market in
            let reply = try await market.guest.send(
                "POST /v1/accounts",
                #"{"email":"a@example.com","password":"correct horse","name":"a"}"#)
            #expect(reply.status == 503)
        }
    }
}
