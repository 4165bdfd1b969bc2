import DownpourClient
import HTTPTypes
import Hummingbird
import NIOCore
import Pages

/// The routes for load balancers, operators and tools.
struct Operations: Sendable {
    private let platform: Platform
    private let metricsToken: String?
    private let maxPhotos: Int64
    private let streams: StreamWatch?
    private let maxSMS: Int64

    init(_ platform: Platform, streams: StreamWatch?) throws {
        self.platform = platform
        self.streams = streams
        maxPhotos = try Photos.maxInShop(platform.settings)
        maxSMS = try ShortCodes.maxPerDay(platform.settings)
        metricsToken = try platform.settings.text("METRICS_TOKEN")
        guard metricsToken?.utf8.count ?? .max >= 16 else {
            throw SettingError("METRICS_TOKEN", "must have at least 16 characters")
        }
    }

    func register(in registry: inout Registry) {
        registry.routes.get("/healthz") { _ in try .json(["status": "alive"]) }
        registry.routes.get("/readyz", readiness)
        registry.routes.get("/metrics", metrics)
        let specification = ByteBuffer(bytes: EmbeddedFile.marketAPI)
        registry.routes.get("/openapi.yaml") { _ in .bytes(specification, type: "application/yaml")
        }
        registry.routes.get("/v1/jobs", Jobs(platform: platform).failing)
    }

    /// A copy is ready without the edge, because browsing still works and all copies would fail alike.
    private func readiness(_ call: Call) async throws -> Response {
        try await platform.database.readLatest { db in
            guard db.dialect == .mysql else { return _ = try db.rows("SELECT 1") }
            // It matches no row, and fails on a server that has become read-only.
            try db.execute("DELETE FROM market_jobs WHERE id = 0")
        }
        var status = ["status": "ready", "edge": await reachesEdge() ? "reachable" : "unreachable"]
        status["streams"] = streams.map { $0.isReachable ? "reachable" : "unreachable" }
        return try .json(status)
    }

    private func reachesEdge() async -> Bool {
        let reply: Void? = try? await withDeadline(.milliseconds(750), for: "the edge") {
            try await platform.edge.call(.ping())
        }
        return reply != nil
    }

    private func metrics(_ call: Call) async throws -> Response {
        let given = Array((call.request.headers[.authorization] ?? "").utf8)
        if metricsToken.map({ Crypto.equal(given, Array("Bearer \($0)".utf8)) }) != true {
            _ = try await call.user(.operator)
        }
        let jobs = try? await withDeadline(.seconds(3), for: "the database") {
            try await Jobs(platform: platform).counts()
        }
        var page = MetricsPage()
        platform.requests.write(to: &page)
        page.begin("reachable", "gauge", "1 if this copy reaches the part.")
        page.add(jobs == nil ? 0 : 1, ["part": "database"])
        page.add(await reachesEdge() ? 1 : 0, ["part": "edge"])
        if let streams {
            page.add(streams.isReachable ? 1 : 0, ["part": "streams"])
            await streams.writeMetrics(to: &page)
        }
        page.begin("jobs_due", "gauge", "Jobs of all copies that wait for their turn.")
        for one in jobs ?? [] { page.add(one.due, ["kind": one.kind]) }
        page.begin("jobs_failing", "gauge", "Jobs of all copies whose last attempt failed.")
        for one in jobs ?? [] { page.add(one.failing, ["kind": one.kind]) }
        for table in Census.Table.allCases where jobs != nil {
            let counts = try? await withDeadline(.seconds(3), for: "the database") {
                try await platform.census.counts(of: table)
            }
            page.begin(table.rawValue, "gauge", "The shop's \(table.rawValue), by state.")
            for (state, count) in (counts ?? [:]).sorted(by: <) {
                page.add(count, ["state": state])
            }
        }
        if jobs != nil { await addOrderQueues(to: &page) }
        page.begin("approvals_waiting", "gauge", "Requests that wait for a second operator.")
        if jobs != nil,
            let count = try? await withDeadline(.seconds(3), for: "the database", countApprovals)
        {
            page.add(count)
        }
        page.begin("names_waiting", "gauge", "Names that this copy has yet to send to the console.")
        page.add(Int64(platform.consoleNames.count))
        page.begin("photos_limit", "gauge", "Uploads are rejected at this number of photos.")
        page.add(maxPhotos)
        page.begin("sms_sent", "gauge", "Text messages of all copies in the last 24 hours.")
        if jobs != nil,
            let sent = try? await withDeadline(.seconds(3), for: "the database", countSMS)
        {
            page.add(sent)
        }
        page.begin("sms_limit", "gauge", "No codes are sent at this number of text messages.")
        page.add(maxSMS)
        return .bytes(ByteBuffer(string: page.text), type: "text/plain; version=0.0.4")
    }

    private func addOrderQueues(to page: inout MetricsPage) async {
        let lengths = try? await withDeadline(.seconds(3), for: "the database") {
            try await OrderQueue.lengths(for: nil, platform)
        }
        let nowMs = platform.clock.nowMs
        page.begin("orders_waiting", "gauge", "Orders that wait for an operator.")
        for length in lengths ?? [] { page.add(length.count, ["queue": length.queue]) }
        page.begin("orders_waiting_seconds", "gauge", "How long the oldest of them has waited.")
        for length in lengths ?? [] {
            page.add(max(nowMs - (length.since ?? nowMs), 0) / 1_000, ["queue": length.queue])
        }
    }

    private func countApprovals() async throws -> Int64 {
        try await platform.database.read {
            try OperatorAction.countPending(nowMs: platform.clock.nowMs, in: $0)
        }
    }

    private func countSMS() async throws -> Int64 {
        try await platform.database.read {
            try ShortCodes.sentInDay(nowMs: platform.clock.nowMs, in: $0)
        }
    }
}
