import DownpourClient
import RouteTestSupport
import Testing

@testable import Market

@Suite struct ShowRouteTests {
    private static let draft = #"{"title":"新茶专场","streamURL":"https://cdn.example.com/a.m3u8"}"#
    private static let application = #"{"introduction":"Tea"}"#

    private struct Stage {
        let host: TestMarket.User
        let reviewer: TestMarket.User
        let path: String
        let room: String

        init(_ market: TestMarket) async throws {
            host = try await market.user("lin", as: .seller)
            reviewer = try await market.user("olga", as: .operator)
            try await host.api.call("PUT /v1/me/host", application)
            #expect(try await host.api.send("POST /v1/shows", draft).problem == "not-host")
            try await reviewer.api.call("POST /v1/hosts/\(host.id)/approval")
            let show = try await host.api.call("POST /v1/shows", draft)
            path = "/v1/shows/\(try #require(show["id"]?.integer))"
            room = try #require(show["room"]?.text)
        }

        func waitForRoom(_ state: String, _ market: TestMarket) async throws {
            try await waitUntil("the room is \(state)") {
                try await market.platform.edge.call(.roomInfo(room)).state.rawValue == state
            }
        }
    }

    @Test("only its host runs a show, and stopping the host closes the room")
    func lifeOfAShow() async throws {
        try await TestMarket.with { market in
            let stage = try await Stage(market)
            let other = try await market.user("bo", as: .seller)
            #expect(try await market.guest.call("GET \(stage.path)")["streamURL"] == nil)
            for step in ["start", "end", "sales", "rains"] {
                #expect(try await other.api.send("POST \(stage.path)/\(step)", "{}").status == 403)
            }
            let script = #"{"title":"x","streamURL":"javascript:1"}"#
            #expect(try await stage.host.api.send("PUT \(stage.path)", script).status == 400)
            for _ in 0..<2 { try await stage.host.api.call("POST \(stage.path)/start") }
            try await stage.waitForRoom("live", market)
            let live = try await market.guest.call("GET /v1/shows")["items"]?.elements
            #expect(live?.map { $0["streamURL"]?.text } == ["https://cdn.example.com/a.m3u8"])

            let next = try #require(
                await stage.host.api.call("POST /v1/shows", Self.draft)["id"]?.integer)
            #expect(
                try await stage.host.api.send("POST /v1/shows/\(next)/start").problem
                    == "already-live")
            try await stage.reviewer.api.call(
                "POST /v1/hosts/\(stage.host.id)/rejection", #"{"reason":"Fakes"}"#)
            try await stage.waitForRoom("closed", market)
            #expect(
                try await stage.host.api.send("POST /v1/shows/\(next)/start").problem == "not-live")
        }
    }

    @Test("a sale and a rain that a host starts during a pause wait for its end")
    func pausedShow() async throws {
        try await TestMarket.with { market in
            let stage = try await Stage(market)
            let (host, admin) = (stage.host.api, market.admin)
            let tea = try TestShop.id(
                await host.call("POST /v1/products", #"{"title":"龙井","price":100,"stock":5}"#))
            try await stage.reviewer.api.call(
                "POST /v1/products/\(tea)/approval", #"{"revision":1}"#)
            let sale = try await host.call(
                "POST \(stage.path)/sales", #"{"product":\#(tea),"units":1}"#)
            try await host.call("POST \(stage.path)/start")
            try await stage.waitForRoom("live", market)
            let (edge, wallet) = (market.platform.edge, "user:\(stage.host.id)")
            try await edge.call(.walletTransfer(from: "external:bank", to: wallet, fen: 500))
            try await waitUntil("the host has money") {
                try await edge.call(.walletInfo(wallet)).balanceFen == 500
            }
            try await admin.call("POST /v1/shows/\(stage.room)/pause")

            try await host.call(
                "POST /v1/sales/\(try TestShop.id(sale))/start", #"{"countdown":0}"#)
            let rain = try await host.with("Idempotency-Key", "k").call(
                "POST \(stage.path)/rains",
                #"{"amount":500,"count":5,"countdown":0,"seconds":300}"#)
            let paths = [
                "GET /v1/stock/\(try #require(sale["sku"]?.text))",
                "GET /v1/rains/\(try #require(rain["id"]?.text))",
            ]
            for state in ["paused", "open"] {
                for path in paths {
                    try await waitUntil("\(path) says \(state)") {
                        try await admin.call(path)["state"]?.text == state
                    }
                }
                try await admin.call("POST /v1/shows/\(stage.room)/resume")
            }
            for path in paths {
                let pool = try await admin.call(path)
                let from = try #require(pool["pauses"]?.text?.prefix { $0 != "-" })
                let pausedMs = try #require(Int64(from))
                let openedMs = try #require(pool["openedAt"]?.integer)
                #expect(pausedMs <= openedMs, "\(path) has run")
            }
        }
    }

    @Test("a host pins a sale of the show, and a viewer who comes later reads it")
    func pin() async throws {
        try await TestMarket.with { market in
            let stage = try await Stage(market)
            let (host, path) = (stage.host.api, "\(stage.path)/pin")
            let tea = try TestShop.id(
                await host.call("POST /v1/products", #"{"title":"龙井","price":100,"stock":5}"#))
            try await stage.reviewer.api.call(
                "POST /v1/products/\(tea)/approval", #"{"revision":1}"#)
            let terms = #"{"product":\#(tea),"units":1}"#
            let sale = try TestShop.id(await host.call("POST \(stage.path)/sales", terms))
            let outside = try TestShop.id(await host.call("POST /v1/sales", terms))
            let body = #"{"sale":\#(sale)}"#
            #expect(try await stage.reviewer.api.send("PUT \(path)", body).status == 403)
            #expect(try await host.send("PUT \(path)", #"{"sale":\#(outside)}"#).status == 409)
            try await host.call("PUT \(path)", body)
            let seen = try await market.guest.call("GET \(stage.path)")
            #expect(seen["pinnedSale"]?.integer == sale)
            let unpinned = try await host.call("DELETE \(path)")
            #expect(unpinned["pinnedSale"] == nil)
            #expect(unpinned["pinVersion"]?.integer == 2)
            try await host.call("DELETE /v1/sales/\(sale)")
            #expect(try await host.send("PUT \(path)", body).status == 409)
        }
    }

    @Test(
        "the first show brings the starting gifts, unless the shop has its own or wants none",
        arguments: [("true", false, 4), ("true", true, 1), ("false", false, 0)])
    func starterGifts(setting: String, hasOwn: Bool, expected: Int) async throws {
        try await TestMarket.with(["STARTER_GIFTS": setting]) { market in
            if hasOwn { try await market.platform.edge.call(.giftSet("own", priceFen: 1)) }
            let stage = try await Stage(market)
            try await waitUntil("the job is done") {
                try await market.platform.database.readLatest {
                    try $0.integer("SELECT COUNT(*) FROM market_jobs WHERE kind = 'starter-gifts'")
                } == 0
            }
            let gifts = try await stage.reviewer.api.call("GET /v1/gifts")["items"]?.elements
            #expect(gifts?.count == expected)
        }
    }

    @Test("only operators set gifts, and the starting set keeps their prices")
    func gifts() async throws {
        try await TestShop.with { shop in
            func rose(_ name: String) -> String { #"{"name":"\#(name)","price":1,"share":3000}"# }
            #expect(try await shop.seller.api.send("PUT /v1/gifts/rose", rose("a")).status == 403)
            #expect(try await shop.seller.api.send("POST /v1/starter-gifts").status == 403)
            let long = rose(String(repeating: "花", count: 22))
            #expect(try await shop.staff.send("PUT /v1/gifts/rose", long).status == 400)
            let id = String(repeating: "%E8%8A%B1", count: 30)
            #expect(try await shop.staff.send("PUT /v1/gifts/\(id)", rose("a")).status == 400)
            try await shop.staff.call("PUT /v1/gifts/rose", rose("小花"))
            #expect(try await shop.staff.send("POST /v1/starter-gifts").status == 204)
            let gifts = try await shop.market.platform.edge.call(.giftList())
            #expect(gifts.map(\.name) == ["小花", "Tea", "Lantern", "Rocket"])
            #expect(gifts.first?.shareBasisPoints == 3_000)
        }
    }

    @Test("without cars, the page says so and the API still has them", arguments: [true, false])
    func cars(hasCars: Bool) async throws {
        try await TestShop.with(["CARS": String(hasCars)]) { shop in
            let page = try await shop.market.guest.send("GET /").text
            #expect(page.contains("data-cars") == hasCars)
            #expect(try await shop.state(of: shop.paidOrder()) == "paid")
        }
    }

    @Test("a host's rain needs the money, and a retry pays nothing")
    func rain() async throws {
        try await TestMarket.with { market in
            let stage = try await Stage(market)
            func rain(_ key: String) async throws -> RouteClient.Reply {
                try await stage.host.api.with("Idempotency-Key", key)
                    .send("POST \(stage.path)/rains", #"{"amount":600,"count":3,"seconds":300}"#)
            }
            #expect(try await rain("a").problem == "not-live")
            try await stage.host.api.call("POST \(stage.path)/start")
            #expect(try await rain("a").problem == "insufficient")
            try await market.fund(stage.host, fen: 2_000)
            let first = try await rain("b")
            #expect(first.status == 201)
            #expect(try await rain("b").text == first.text)
            #expect(try await market.wallet(of: stage.host)[0] == 1_400)
        }
    }

    @Test("only the host sees how much of a rain is won, and what has come back")
    func progress() async throws {
        try await TestMarket.with(["VERIFIED_SHOWS": "false"]) { market in
            let stage = try await Stage(market)
            let (host, edge) = (stage.host.api, market.platform.edge)
            try await host.call("POST \(stage.path)/start")
            try await market.fund(stage.host, fen: 600)
            let rain = try await host.with("Idempotency-Key", "a").call(
                "POST \(stage.path)/rains",
                #"{"amount":600,"count":3,"countdown":0,"seconds":300}"#)
            let id = try #require(rain["id"]?.text)
            let path = "GET \(stage.path)/rains/\(id)"
            try await waitUntil("a packet is won") {
                try await edge.call(.rainGrab(id, user: "7", request: "a")).fen > 0
            }
            let wonFen = try await edge.call(.rainInfo(id)).grantedFen
            try await edge.call(.close(.rain(id)))
            try await waitUntil("the rain is closed") {
                try await host.call(path)["state"]?.text == "closed"
            }
            let result = try await host.call(path)
            let figures = ["count", "granted", "grantedAmount", "returnedAmount"]
            #expect(figures.map { result[$0]?.integer } == [3, 1, wonFen, 600 - wonFen])
            #expect(try await stage.reviewer.api.send(path).status == 403)
            for name in ["show-0-a", "\(id)x"] {
                #expect(try await host.send("GET \(stage.path)/rains/\(name)").status == 404)
            }
        }
    }

    @Test("only the host moves a draw, and a retry moves it once")
    func draw() async throws {
        try await TestMarket.with { market in
            let stage = try await Stage(market)
            func host(_ key: String) -> RouteClient { stage.host.api.with("Idempotency-Key", key) }
            try await stage.host.api.call("POST \(stage.path)/start")
            try await market.fund(stage.host, fen: 600)
            let rain = try await host("a").call(
                "POST \(stage.path)/rains", #"{"amount":600,"count":3,"draw":600,"countdown":0}"#)
            let id = try #require(rain["id"]?.text)
            let path = "\(stage.path)/draws/\(id)"
            let plannedMs = try #require(
                try await host("b").call("GET \(path)")["drawsAt"]?.integer)
            for _ in 0..<2 {
                let moved = try await host("b").call("POST \(path)", #"{"round":1,"extend":60}"#)
                #expect(moved["drawsAt"]?.integer == plannedMs + 60_000)
            }
            let other = try await market.user("other").api.with("Idempotency-Key", "c")
            #expect(try await other.send("POST \(path)", #"{"round":1}"#).status == 403)
            for name in ["show-0-a", "\(id)x", "99"] {
                #expect(try await host("c").send("GET \(stage.path)/draws/\(name)").status == 404)
            }
            #expect(
                try await host("d").send("POST \(path)", #"{"round":2}"#).problem
                    == "round-not-open")
            try await host("e").call("POST \(path)", #"{"round":1}"#)
            #expect(
                try await host("f").send("POST \(path)", #"{"round":1}"#).problem
                    == "round-not-open")
        }
    }

    @Test("a conversation is listed for both sides, and unread until it is read")
    func conversations() async throws {
        try await TestMarket.with { market in
            let (ann, bob) = try await (market.user("ann"), market.user("bob"))
            func unread(_ user: TestMarket.User) async throws -> [Bool]? {
                try await user.api.call("GET /v1/me/conversations")["items"]?.elements.map {
                    $0["unread"] == .bool(true)
                }
            }
            try await ann.api.call("POST /v1/me/conversations/\(bob.id)", #"{"activity":"sent"}"#)
            #expect(try await unread(ann) == [false])
            #expect(try await unread(bob) == [true])
            try await bob.api.call("POST /v1/me/conversations/\(ann.id)", #"{"activity":"read"}"#)
            #expect(try await unread(bob) == [false])
        }
    }

    @Test("a thread waits in the queue once, until an operator answers it")
    func customerService() async throws {
        try await TestMarket.with { market in
            let (ann, olga) = try await (market.user("ann"), market.user("olga", as: .operator))
            func texts(_ user: TestMarket.User, _ path: String) async throws -> [String]? {
                try await user.api.call("GET \(path)")["items"]?.elements.compactMap {
                    $0["text"]?.text
                }
            }
            for text in ["a", "b"] {
                try await ann.api.call("POST /v1/me/support", #"{"text":"\#(text)"}"#)
            }
            #expect(try await ann.api.send("GET /v1/support/\(olga.id)").status == 403)
            #expect(try await texts(olga, "/v1/support") == ["a"])
            try await olga.api.call("POST /v1/support/\(ann.id)", #"{"text":"c"}"#)
            #expect(try await texts(olga, "/v1/support") == [])
            #expect(try await texts(ann, "/v1/me/support") == ["c", "b", "a"])
            #expect(try await texts(ann, "/v1/me/notices")?.contains("Customer service: c") == true)
        }
    }

    @Test("shows have a daily limit, a gauge and an end, and photos a limit for the whole shop")
    func limits() async throws {
        try await TestShop.with(["MAX_PHOTOS": "1"]) { shop in
            let (host, platform) = (shop.seller.id, shop.market.platform)
            try await platform.database.write { db in
                let nowMs = platform.clock.nowMs
                try Hosts.add(host, as: .approved, nowMs: nowMs, in: db)
                for _ in 0..<50 {
                    try Show.add(.init(title: "Tea"), host: host, nowMs: nowMs, in: db).end(
                        nowMs: nowMs, in: db)
                }
                try db.execute("INSERT INTO market_photos VALUES ('a', \(shop.buyer.id), 'kept')")
            }
            #expect(try await shop.seller.api.send("POST /v1/photos", "x").problem == "photos-full")
            #expect(try await shop.seller.api.send("POST /v1/shows", Self.draft).problem == "limit")
            let metrics = try await shop.staff.send("GET /metrics").text
            #expect(metrics.contains("downpour_market_shows{state=\"ended\"} 50\n"))
            #expect(metrics.contains("downpour_market_photos{state=\"kept\"} 1\n"))
            try await shop.skip(toDay: 401)
            try await shop.seller.api.call("POST /v1/shows", Self.draft)
            _ = try await Shows(platform).forgetOldShows()
            #expect(try await shop.count("market_shows") == 1)
        }
    }
}
