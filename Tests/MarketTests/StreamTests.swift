import DownpourClient
import RouteTestSupport
import Testing

@testable import Market

@Suite struct StreamTests {
    private static let password = "the-password-of-the-api"
    private static let settings = [
        "STREAM_API_URL": "http://market:\(password)@127.0.0.1:9997",
        "STREAM_PUBLISH_URL": "rtmps://stream.example.com:1936/",
        "STREAM_HLS_URL": "https://cdn.example.com/shop",
        "STREAM_WEBRTC_URL": "https://stream.example.com:8889",
    ]

    private static func named(_ changes: [String: String] = [:]) -> Settings {
        Settings(
            environment: Dictionary(
                uniqueKeysWithValues: settings.merging(changes) { $1 }.map {
                    (Settings.prefix + $0, $1)
                }))
    }

    /// The routes of a copy that has a streaming server. Its loops do not run, so nothing calls that.
    private struct Studio {
        let market: TestMarket
        let guest: RouteClient
        let staff: RouteClient
        let edge: DownpourClient

        init(_ market: TestMarket, _ changes: [String: String] = [:]) async throws {
            self.market = market
            let platform = try await Platform(
                Settings(
                    environment: market.platform.settings.environment.merging(
                        named(changes).environment
                    ) { $1 }))
            var registry = Registry(platform)
            try await Services.register(in: &registry)
            guest = RouteClient(registry.routes.router(for: platform).buildResponder())
            edge = platform.edge
            staff = try await market.user("olga", as: .operator).api
        }

        func host(_ name: String) async throws -> (id: Int64, api: RouteClient) {
            let user = try await market.user(name, as: .seller)
            try await user.api.call("PUT /v1/me/host", #"{"introduction":"Tea"}"#)
            try await staff.call("POST /v1/hosts/\(user.id)/approval")
            let session = try await guest.call(
                "POST /v1/sessions/refresh", #"{"refreshToken":"\#(user.refreshToken)"}"#)
            return (user.id, guest.with(token: try #require(session["accessToken"]?.text)))
        }

        func show(of host: RouteClient) async throws -> (id: Int64, key: String) {
            let id = try await TestShop.id(host.call("POST /v1/shows", #"{"title":"新茶"}"#))
            let ingest = try await host.call("POST /v1/me/shows/\(id)/stream")
            return (id, try #require(ingest["key"]?.text))
        }

        func allows(_ fields: String) async throws -> Bool {
            let reply = try await guest.send(
                "POST /v1/streams/authorization", #"{\#(fields),"id":null,"token":""}"#)
            #expect([204, 403].contains(reply.status))
            return reply.status == 204
        }

        func mayPublish(_ key: String, in folder: String = "live") async throws -> Bool {
            let parts = (key + "?").split(separator: "?", omittingEmptySubsequences: false)
                .map { String($0) }
            return try await allows(
                #""action":"publish","protocol":"rtmp","path":"\#(folder)/\#(parts[0])","query":"\#(parts[1])""#
            )
        }

        func set(_ show: Int64, to state: ShowStream.State) async throws {
            try await market.platform.database.write {
                try $0.execute("UPDATE market_streams SET state = \(state) WHERE show_id = \(show)")
            }
        }

        static func with(_ changes: [String: String] = [:], _ body: (Studio) async throws -> Void)
            async throws
        {
            try await TestMarket.with { market in
                let studio = try await Studio(market, changes)
                var failure: (any Error)?
                do { try await body(studio) } catch { failure = error }
                await studio.edge.close()
                if let failure { throw failure }
            }
        }
    }

    @Test("a stream is live while it grows, whichever copy sees that")
    func states() {
        var stream = ShowStream(show: 1, name: "a", secret: "b")
        let steps: [(ShowStream.Sample, atMs: Int64, ShowStream.State)] = [
            (.absent, 10_000, .waiting), (.unknown, 11_000, .waiting),
            (.receiving(bytes: 0), 12_000, .waiting), (.receiving(bytes: 500), 13_000, .live),
            // One copy is cut off from the server, and another is not.
            (.unknown, 15_000, .live), (.receiving(bytes: 900), 16_000, .live),
            (.unknown, 19_000, .live),
            // The connection stays, and carries nothing.
            (.receiving(bytes: 900), 19_999, .live), (.receiving(bytes: 900), 20_000, .stalled),
            (.receiving(bytes: 900), 21_000, .stalled),
            // A new connection counts from zero.
            (.receiving(bytes: 40), 22_000, .live), (.absent, 22_100, .stalled),
            (.receiving(bytes: 70), 22_200, .live),
            // No copy ran meanwhile.
            (.receiving(bytes: 8_000), 90_000, .live), (.unknown, 94_000, .stalled),
        ]
        for (sample, atMs, state) in steps {
            stream = stream.after(sample, nowMs: atMs)
            #expect(stream.state == state, "at \(atMs)")
        }
        stream = stream.after(.receiving(bytes: 1), nowMs: 100_000)
        #expect(stream.after(.receiving(bytes: 2), nowMs: 101_000) == stream)
    }

    @Test(
        "a wrong setting is named, and its value is not",
        arguments: [
            ("STREAM_API_URL", ""), ("STREAM_HLS_URL", ""), ("STREAM_PUBLISH_URL", ""),
            ("STREAM_API_URL", "http://127.0.0.1:9997"), ("STREAM_API_URL", "http://m:hush@host"),
            ("STREAM_PUBLISH_URL", "https://host"), ("STREAM_HLS_URL", "https://m:hush@host"),
            ("STREAM_HLS_URL", "https://host?key=hush"), ("STREAM_WEBRTC_URL", "https://a;b"),
            ("MAX_STREAMS", "0"),
        ])
    func wrongSetting(name: String, value: String) {
        let error = #expect(throws: SettingError.self) {
            try StreamSettings(Self.named([name: value]))
        }
        #expect(error?.description.hasPrefix(Settings.prefix + name) == true)
        #expect(error?.description.contains("hush") == false)
    }

    @Test("a shop without the settings has no trace of a streaming server")
    func withoutServer() async throws {
        try await TestMarket.with { market in
            #expect(try await market.guest.call("GET /v1/config")["streams"] == nil)
            #expect(try await market.guest.call("GET /readyz")["streams"] == nil)
            let reply = try await market.guest.send(
                "POST /v1/streams/authorization", #"{"action":"api"}"#)
            #expect(reply.status == 404)
        }
    }

    @Test("only the host gets the key, and viewers get the name once the show is live")
    func secrecy() async throws {
        try await Studio.with { studio in
            let (host, other) = try await (studio.host("lin").api, studio.host("bo").api)
            let (id, key) = try await studio.show(of: host)
            let parts = key.split(separator: "?key=").map(String.init)
            for method in ["GET", "POST"] {
                let line = "\(method) /v1/me/shows/\(id)/stream"
                #expect(try await other.send(line).status == 403)
                #expect(try await studio.guest.send(line).status == 401)
            }
            let ingest = try await host.call("GET /v1/me/shows/\(id)/stream")
            #expect(ingest["key"]?.text == key)
            #expect(ingest["server"]?.text == "rtmps://stream.example.com:1936/live")
            let config = try await studio.guest.send("GET /v1/config")
            #expect(config["streams"]?["hlsURL"]?.text == "https://cdn.example.com/shop/live")
            #expect(!config.text.contains(Self.password))

            #expect(try await studio.guest.call("GET /v1/shows/\(id)")["stream"] == nil)
            try await host.call("POST /v1/shows/\(id)/start")
            let live = try await studio.guest.send("GET /v1/shows").text
            #expect(live.contains(parts[0]) && !live.contains(parts[1]))

            let pasted = #"{"title":"新茶","streamURL":"https://cdn.example.com/a.m3u8"}"#
            try await host.call("PUT /v1/shows/\(id)", pasted)
            try await waitUntil("viewers get the pasted URL alone") {
                let show = try await studio.guest.call("GET /v1/shows/\(id)")
                return show["streamURL"] != nil && show["stream"] == nil
            }
        }
    }

    @Test("a key works until it is replaced, its show ends or its host is banned")
    func keys() async throws {
        try await Studio.with { studio in
            let (hostID, host) = try await studio.host("lin")
            let (first, second) = try await (studio.show(of: host), studio.show(of: host))
            #expect(try await studio.mayPublish(first.key))
            #expect(try await !studio.mayPublish(first.key, in: "rtc"))
            let name = String(first.key.prefix { $0 != "?" })
            for wrong in [name, name + "?key=", name + second.key.drop { $0 != "?" }] {
                #expect(try await !studio.mayPublish(wrong))
            }
            let next = try #require(
                await host.call("POST /v1/me/shows/\(first.id)/stream")["key"]?.text)
            #expect(try await !studio.mayPublish(first.key))
            #expect(try await studio.mayPublish(next))

            try await host.call("POST /v1/shows/\(first.id)/end")
            #expect(try await !studio.mayPublish(next))
            #expect(
                try await host.send("POST /v1/me/shows/\(first.id)/stream").problem == "not-live")
            _ = try await Streams(studio.market.platform).forgetKeys()
            let kept = try await studio.market.platform.database.readLatest {
                try $0.rows("SELECT show_id FROM market_streams").map { $0.integer("show_id") }
            }
            #expect(kept == [second.id])

            #expect(try await studio.mayPublish(second.key))
            try await studio.staff.call("PUT /v1/accounts/\(hostID)/ban", #"{"reason":"Fakes"}"#)
            #expect(try await !studio.mayPublish(second.key))
        }
    }

    @Test("the API needs its password, and only the server's own ffmpeg publishes WebRTC")
    func otherCallers() async throws {
        try await Studio.with { studio in
            let rtsp = #""action":"publish","protocol":"rtsp""#
            for (fields, isAllowed) in [
                (#""action":"api","user":"market","password":"\#(Self.password)""#, true),
                (#""action":"api","user":"market","password":"""#, false),
                (#""action":"api""#, false), (#""action":"playback","path":"live/a""#, false),
                (rtsp + #","path":"rtc/a","ip":"127.0.0.1""#, true),
                (rtsp + #","path":"rtc/a","ip":"10.0.0.7""#, false),
                (rtsp + #","path":"live/a","ip":"127.0.0.1""#, false),
                (#""action":"publish","protocol":"webrtc","path":"rtc/a","ip":"127.0.0.1""#, false),
            ] {
                #expect(try await studio.allows(fields) == isAllowed, "\(fields)")
            }
            let reply = try await studio.guest.send("POST /v1/streams/authorization", "[")
            #expect(reply.status == 400)
        }
    }

    @Test("a live show takes the place of a rehearsal, but not that of another live show")
    func liveFirst() async throws {
        try await Studio.with(["MAX_STREAMS": "2"]) { studio in
            let lin = try await studio.host("lin").api
            let rehearsals = try await [studio.show(of: lin), studio.show(of: lin)]
            for one in rehearsals { try await studio.set(one.id, to: .live) }
            for (count, name) in zip(1..., ["bo", "cy", "di"]) {
                let host = try await studio.host(name).api
                let show = try await studio.show(of: host)
                #expect(try await !studio.mayPublish(show.key))
                try await host.call("POST /v1/shows/\(show.id)/start")
                #expect(try await studio.mayPublish(show.key) == (count <= 2))
                try await studio.set(show.id, to: .live)
                let displaced = try await studio.market.platform.database.readLatest {
                    try StreamSlots(limit: 2, in: $0).displaced
                }
                let names = rehearsals.suffix(count).map { String($0.key.prefix { $0 != "?" }) }
                #expect(displaced == Set(names))
                #expect(try await !studio.mayPublish(rehearsals[1].key))
            }
        }
    }

    @Test("a full server takes no new stream, but lets a live show's stream return")
    func limits() async throws {
        try await Studio.with(["MAX_STREAMS": "3"]) { studio in
            let (lin, bo) = try await (studio.host("lin").api, studio.host("bo").api)
            for _ in 0..<2 { try await studio.set(studio.show(of: lin).id, to: .live) }
            #expect(try await !studio.mayPublish(studio.show(of: lin).key))
            let show = try await studio.show(of: bo)
            #expect(try await studio.mayPublish(show.key))

            try await studio.set(studio.show(of: bo).id, to: .live)
            #expect(try await !studio.mayPublish(show.key))
            let ingest = try await bo.call("GET /v1/me/shows/\(show.id)/stream")
            #expect(ingest["isServerFull"] == .bool(true))
            try await bo.call("POST /v1/shows/\(show.id)/start")
            try await studio.set(show.id, to: .stalled)
            #expect(try await studio.mayPublish(show.key))
        }
    }
}
