/// One broadcast of a host. Each show has a room of its own on the edge.
///
/// A show also ends when its room is closed on the edge, or when its host is rejected, banned or no
/// longer a seller. It cannot start again.
struct Show: Sendable, Encodable {
    enum State: String, CaseIterable, Encodable, SQLValueConvertible { case scheduled, live, ended }

    /// What the host enters.
    struct Draft: Sendable {
        let title: String
        var cover: String?
        var streamURL: String?
        var startsMs: Int64?
    }

    /// The job that makes the room agree with the show.
    static let roomJob = "show-room"
    /// The job that ends a show which its host has left running.
    static let endJob = "show-end"
    static let maxDurationMs = MarketClock.dayMs
    static let select: SQL = """
        SELECT s.*, (SELECT name FROM market_accounts a WHERE a.id = s.host_id) AS host_name,
          (SELECT wallet_region FROM market_accounts a WHERE a.id = s.host_id) AS host_region,
          (SELECT name FROM market_streams t WHERE t.show_id = s.id) AS stream_name,
          (SELECT state FROM market_streams t WHERE t.show_id = s.id) AS stream_state
        FROM market_shows s
        """

    let id: Int64
    let host: Int64
    let hostName: String
    let title: String
    let cover: String?
    var streamURL: String?
    /// The stream on the shop's own server. A `streamURL` is played in its place.
    var stream: ShowStream.Summary?
    let state: State
    /// The planned time, and the actual one once the show has started.
    let startsAt: Int64
    let endedAt: Int64?
    let room: String
    let hostRegion: String?
    /// The sale that the host is explaining. It may have ended since.
    let pinnedSale: Int64?
    /// Rises with each change of `pinnedSale`.
    let pinVersion: Int64

    private enum CodingKeys: CodingKey {
        case pinnedSale, pinVersion
        case id, host, hostName, title, cover, streamURL, stream, state, startsAt, endedAt, room
    }

    init(_ row: Row) {
        id = row.integer("id")
        host = row.integer("host_id")
        hostName = row.text("host_name")
        hostRegion = row.optionalText("host_region")
        title = row.text("title")
        pinnedSale = row.optionalInteger("pinned_sale")
        pinVersion = row.integer("pin_version")
        cover = row.optionalText("cover")
        streamURL = row.optionalText("stream_url")
        state = State(rawValue: row.text("state")) ?? .ended
        stream = state == .ended ? nil : ShowStream.Summary(row)
        startsAt = row.integer("starts_ms")
        endedAt = row.optionalInteger("ended_ms")
        // The time tells this show from one that had its id before the database was restored.
        room = "show-\(id)-\(row.integer("created_ms"))"
    }

    var hostWallet: String { Deposits.wallet(ofBuyer: host, in: hostRegion) }

    /// Viewers get the stream only while the show is live, so a rehearsal stays private.
    var forViewers: Show {
        var show = self
        if state != .live { show.streamURL = nil }
        if state != .live || streamURL != nil { show.stream = nil }
        return show
    }

    static func find(_ id: Int64, in db: any Connection) throws -> Show? {
        try db.row("\(select) WHERE id = \(id)").map(Show.init)
    }

    static func get(_ id: Int64, in db: any Connection) throws -> Show {
        guard let show = try find(id, in: db) else { throw Problem.notFound("show \(id)") }
        return show
    }

    static func get(_ id: Int64, of host: Int64, in db: any Connection) throws -> Show {
        let show = try get(id, in: db)
        guard show.host == host else { throw Problem.forbidden("show \(id) has another host") }
        return show
    }

    /// The host's scheduled and live shows.
    static func open(of host: Int64, in db: any Connection) throws -> [Show] {
        try db.rows("\(select) WHERE host_id = \(host) AND state IN ('scheduled', 'live')").map(
            Show.init)
    }

    static func add(_ draft: Draft, host: Int64, nowMs: Int64, in db: any Connection) throws -> Show
    {
        let id = try db.insert(
            """
            INSERT INTO market_shows (host_id, title, cover, stream_url, state, starts_ms, created_ms)
            VALUES (\(host), \(draft.title), \(draft.cover), \(draft.streamURL), 'scheduled',
              \(draft.startsMs ?? nowMs), \(nowMs))
            """)
        try Findable.show.changed(id, in: db)
        return try get(id, in: db)
    }

    func checkNotEnded() throws {
        guard state != .ended else { throw Problem.conflict("not-live", "show \(id) has ended") }
    }

    func start(nowMs: Int64, in db: any Connection) throws {
        let changed = try db.execute(
            """
            UPDATE market_shows SET state = 'live', starts_ms = \(nowMs)
            WHERE id = \(id) AND state = 'scheduled'
            """)
        guard changed > 0 else { return }
        try Findable.show.changed(id, in: db)
        try Jobs.add(Self.roomJob, key: String(id), in: db)
        try GiftLedger.countLater(show: id, nowMs: nowMs, in: db)
        try Jobs.add(Self.endJob, key: String(id), dueMs: nowMs + Self.maxDurationMs, in: db)
    }

    /// Also ends the show's sales, which returns their unsold units.
    func end(nowMs: Int64, in db: any Connection) throws {
        try Sale.endAll(inRoom: room, in: db)
        let changed = try db.execute(
            """
            UPDATE market_shows SET state = 'ended', ended_ms = \(nowMs)
            WHERE id = \(id) AND state <> 'ended'
            """)
        guard changed > 0 else { return }
        try Findable.show.changed(id, in: db)
        try Jobs.add(Self.roomJob, key: String(id), in: db)
    }
}
