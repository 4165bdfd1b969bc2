import Hummingbird

/// What a host does with a show: schedule it, start it, put things up for sale, and end it.
struct Shows: Sendable {
    private static let maxOpenPerHost = 20
    private static let maxPerHostAndDay: Int64 = 50
    private static let keptDays: Int64 = 400
    private static let horizonDays: Int64 = 90

    private let platform: Platform
    private let words: BannedWords
    private let sales: Sales
    private let gifts: Gifts

    init(_ platform: Platform) throws {
        self.platform = platform
        words = try BannedWords(platform.settings)
        sales = Sales(platform)
        gifts = try Gifts(platform)
    }

    func register(in registry: inout Registry) {
        registry.routes.post("/v1/shows", schedule)
        registry.routes.put("/v1/shows/{id}", edit)
        registry.routes.post("/v1/shows/{id}/start", start)
        registry.routes.post("/v1/shows/{id}/end", end)
        registry.routes.post("/v1/shows/{id}/sales", addSale)
        registry.routes.get("/v1/me/shows", list)
        registry.routes.get("/v1/me/shows/{id}") { try await .json($0.ownShow()) }
        registry.onAccount(.deleted) { id, db in
            try db.execute(
                "UPDATE market_shows SET title = '', cover = NULL, stream_url = NULL WHERE host_id = \(id)"
            )
        }
        registry.loop("forgetting old shows", every: .seconds(3_600), forgetOldShows)
        Hosts(platform: platform).register(in: &registry)
        Follows(platform: platform).register(in: &registry)
        ShowGuide(platform).register(in: &registry)
        ShowRooms(platform: platform).register(in: &registry)
        ShowPins(platform: platform).register(in: &registry)
        gifts.register(in: &registry)
        ShowRains(platform: platform).register(in: &registry)
        ShowDraws(platform: platform).register(in: &registry)
    }

    /// Returns true if there may be more.
    func forgetOldShows() async throws -> Bool {
        let endedMs = platform.clock.nowMs - Self.keptDays * MarketClock.dayMs
        let ids = try await platform.database.readLatest {
            try $0.rows(
                "SELECT id FROM market_shows WHERE state = 'ended' AND ended_ms < \(endedMs) LIMIT 500"
            )
            .map { $0.integer("id") }
        }
        guard !ids.isEmpty else { return false }
        try await platform.database.write {
            try $0.execute("DELETE FROM market_shows WHERE id IN (\(list: ids))")
        }
        return true
    }

    private func draft(_ call: Call) async throws -> Show.Draft {
        let body = try await call.body("title", "cover", "streamURL", "startsAt")
        let startsMs = try body["startsAt"].optional?.integer(0...Field.maxID)
        let nowMs = platform.clock.nowMs
        let allowed = (nowMs - MarketClock.hourMs)...(nowMs + Self.horizonDays * MarketClock.dayMs)
        guard allowed.contains(startsMs ?? nowMs) else {
            throw Problem.invalid("startsAt", "must be in the next \(Self.horizonDays) days")
        }
        let covers = Field(name: "cover", value: body["cover"].optional?.value.map { .array([$0]) })
        return Show.Draft(
            title: try words.filtering(body["title"].text(1...60), field: "title"),
            cover: try Photos.ids(covers).first,
            streamURL: try body["streamURL"].optional?.webAddress(),
            startsMs: startsMs)
    }

    private func schedule(_ call: Call) async throws -> Response {
        let host = try await call.user(.seller).id
        let draft = try await draft(call)
        let show = try await platform.database.write { db in
            try Account.lock(host, in: db)
            guard try Hosts.isApproved(host, in: db) else {
                throw Problem(
                    .forbidden, "not-host", "apply to be a host, and wait for the approval")
            }
            guard try Show.open(of: host, in: db).count < Self.maxOpenPerHost else {
                throw Problem.conflict(
                    "limit", "you have \(Self.maxOpenPerHost) shows; end one first")
            }
            let recent = try db.integer(
                """
                SELECT COUNT(*) FROM market_shows
                WHERE host_id = \(host) AND created_ms > \(platform.clock.nowMs - MarketClock.dayMs)
                """)
            guard recent < Self.maxPerHostAndDay else {
                throw Problem.conflict(
                    "limit",
                    "you can schedule \(Self.maxPerHostAndDay) shows in 24 hours; try tomorrow")
            }
            if let cover = draft.cover { try Photos.keep([cover], of: host, in: db) }
            try gifts.prepareForShow(in: db)
            return try Show.add(draft, host: host, nowMs: platform.clock.nowMs, in: db)
        }
        return try .json(show, status: .created)
    }

    private func edit(_ call: Call) async throws -> Response {
        let host = try await call.user().id
        let draft = try await draft(call)
        return try await change(call, of: host) { show, db in
            if let cover = draft.cover, cover != show.cover {
                try Photos.keep([cover], of: host, in: db)
            }
            let startsMs = show.state == .scheduled ? draft.startsMs : nil
            try db.execute(
                """
                UPDATE market_shows SET title = \(draft.title), cover = \(draft.cover),
                  stream_url = \(draft.streamURL), starts_ms = \(startsMs ?? show.startsAt)
                WHERE id = \(show.id)
                """)
            try Findable.show.changed(show.id, in: db)
            try Jobs.add(Show.roomJob, key: String(show.id), in: db)
        }
    }

    private func start(_ call: Call) async throws -> Response {
        try await change(call, of: call.user().id) { show, db in
            let live = try Show.open(of: show.host, in: db).first { $0.state == .live }
            if let live, live.id != show.id {
                throw Problem.conflict("already-live", "your show \(live.id) is live; end it first")
            }
            try show.start(nowMs: platform.clock.nowMs, in: db)
        }
    }

    /// Changes the host's show that the path names, unless it has ended, and replies with it.
    private func change(
        _ call: Call, of host: Int64,
        _ body: @escaping @Sendable (Show, any Connection) throws -> Void
    ) async throws -> Response {
        let id = try call.path("id").id()
        let show = try await platform.database.write { db in
            try Account.lock(host, in: db)
            let show = try Show.get(id, of: host, in: db)
            try show.checkNotEnded()
            try body(show, db)
            return try Show.get(id, in: db)
        }
        return try .json(show)
    }

    private func end(_ call: Call) async throws -> Response {
        let user = try await call.user()
        let id = try call.path("id").id()
        let show = try await platform.database.write { db in
            let show =
                try user.isOperator ? Show.get(id, in: db) : Show.get(id, of: user.id, in: db)
            try show.end(nowMs: platform.clock.nowMs, in: db)
            if show.host != user.id, show.state != .ended {
                try Notice(
                    "show.stopped", zh: "你的直播「\(show.title)」已被平台关闭，如有疑问请联系客服。",
                    en: "An operator has ended your show \(show.title).", link: "#/support",
                    ids: ["show": id]
                ).send(to: show.host, key: String(id), in: db)
            }
            return try Show.get(id, in: db)
        }
        return try .json(show)
    }

    private func addSale(_ call: Call) async throws -> Response {
        let show = try await call.ownShow()
        try show.checkNotEnded()
        let response = try await sales.create(call, seller: show.host, room: show.room)
        // The show may have ended meanwhile, and the sale must not outlive it.
        try await platform.database.write { db in
            guard try Show.get(show.id, in: db).state == .ended else { return }
            try Sale.endAll(inRoom: show.room, in: db)
        }
        return response
    }

    private func list(_ call: Call) async throws -> Response {
        let host = try await call.user().id
        let paging = try Paging(call)
        let rows = try await platform.database.readLatest {
            try $0.rows("\(Show.select) WHERE host_id = \(host) AND \(paging.newestFirst)")
        }
        return try .json(paging.page(of: rows, Show.init))
    }
}

extension Call {
    /// The show that the path names, which must be the caller's.
    func ownShow() async throws -> Show {
        let host = try await user().id
        let id = try path("id").id()
        return try await platform.database.readLatest { try Show.get(id, of: host, in: $0) }
    }
}
