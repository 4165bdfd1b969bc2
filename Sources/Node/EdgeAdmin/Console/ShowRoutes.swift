import EdgeMachine
import EdgeServer
import EdgeTypes
import Foundation
import Hummingbird
import NodeRuntime
import Rooms
import StoreQueries

/// What the store knows about shows and about a day: searches, pools, orders and sums of money.
struct ShowRoutes: Sendable {
    typealias Request = Hummingbird.Request

    private static let pageSize = 100
    private static let longestDayMs: Int64 = 25 * 3_600_000
    /// How long one step of a sum goes on to further pages.
    private static let stepTime = Duration.seconds(1)

    private let runner: NodeRunner
    private let shows = SharedTallies<String, ShowTotals>()
    private let lists = SharedTallies<Range<UnixMs>, ShowList>()
    private let days = SharedTallies<Range<UnixMs>, DayTotals>()

    init(_ runner: NodeRunner) { self.runner = runner }

    func add(to routes: AdminRoutes) {
        routes.get(
            "/v1/search/shows", "Up to 25 rooms by title or id, live ones first.",
            query: [.optional("text")]
        ) { request, _ in
            let text = request.query("text") ?? ""
            let found = try await AdminHistory.read(request, runner) {
                try $0.shows(matching: text, limit: 25)
            }
            return FoundShows(rooms: found.map { .init(value: $0) })
        }
        routes.get(
            "/v1/shows",
            "Up to 50 rooms that are live, paused, or have an opening in up to 25 hours.",
            query: [.required("from", .integer), .required("to", .integer)]
        ) { request, _ in try await list(request) }
        routes.get("/v1/shows/{id}", "The pools, revenue and orders of a room's latest broadcast.")
        { try await show($0, $1) }
        routes.get(
            "/v1/shows/{id}/messages", "A room's chat by text or sender, the newest first.",
            query: [.required("text"), .optional("cursor")]
        ) { try await messages($0, $1) }
        routes.get(
            "/v1/totals", "The sums of orders and postings in up to 25 hours.",
            query: [.required("from", .integer), .required("to", .integer)]
        ) { request, _ in try await totals(request) }
    }

    private func show(_ request: Request, _ context: BasicRequestContext) async throws -> ShowReply
    {
        let room = try AdminPoolRequest.pool(inPathOf: context).description
        AdminDeadline.allow(waitMs: 10_000)
        let show = try await shows.tally(of: room) { last in
            let epoch = try await ShowPools(runner: runner).info(of: room).position.epoch.hexText
            let attached = try? await ShowPools(runner: runner).attached(to: room)
                .map { (isSale: $0.pool.family == .stock, id: $0.pool.id) }
            return try await AdminHistory.read(request, runner) { history in
                var show = last ?? ShowTotals(room: room)
                try show.advance(
                    epoch: epoch, attached: attached, in: history, isOver: Self.timer())
                try show.useTrueAmounts(in: history, accountID: runner.accountID)
                return show
            }
        }
        func listed(_ pool: ShowTotals.Pool) -> ShowReply.Pool {
            .init(kind: pool.isSale ? "stock" : "rain", id: pool.id, attached: pool.isAttached)
        }
        let orders = show.orders.map { AdminHistory.reply($0, namesUser: true) }
        return ShowReply(
            complete: show.isComplete, pools: show.pools.map(listed),
            earlierPools: show.earlierPools.map(listed), placed: show.orderCount,
            paid: Self.sum(show.paid), refundedFen: show.refundedFen, gifts: Self.sum(show.gifts),
            packets: Self.sum(show.packets), orders: orders)
    }

    /// Asks every shard, so it needs no store, and finds rooms that have never been opened.
    private func list(_ request: Request) async throws -> ShowList {
        let day = try Self.day(of: request)
        AdminDeadline.allow(waitMs: 10_000)
        return try await lists.tally(of: day) { _ in
            let command = GiftCommand.shows.declared
            let tasks = try (0..<runner.options.shards).map { shard in
                let named = ["shard": Int64(shard), "from": day.lowerBound, "to": day.upperBound]
                let given = try CommandArguments(
                    command.spec, named: named.mapValues { Array(String($0).utf8) })
                return Task { try? await runner.loops[0].ask(command, given).items() }
            }
            var (found, hasAll) = ([ShowDigest](), true)
            for task in tasks {
                let items = await task.value
                found += (items ?? []).compactMap(ShowDigest.init)
                hasAll = hasAll && items != nil
            }
            let shows = ShowDigest.first(of: found).map {
                ShowList.Show(
                    id: $0.room, title: $0.title, live: $0.isLive, campaigns: $0.campaigns,
                    open: $0.open, paused: $0.paused, nextAt: $0.nextMs == 0 ? nil : $0.nextMs)
            }
            return ShowList(complete: hasAll && found.count < ShowDigest.limit, shows: shows)
        }
    }

    private func messages(_ request: Request, _ context: BasicRequestContext) async throws
        -> FoundMessages
    {
        let room = try AdminPoolRequest.pool(inPathOf: context).description
        guard let text = request.query("text"), text.utf8.count <= 1_024 else {
            throw AdminProblem.badRequest("text is required, and has up to 1024 bytes")
        }
        let cursor = request.query("cursor") ?? "0"
        guard cursor == "0" || (cursor.utf8.count == 16 && UInt64(cursor, radix: 16) != nil) else {
            throw AdminProblem.badRequest("cursor must be 0 or the cursor of the previous page")
        }
        let (found, next) = try await AdminHistory.read(request, runner) {
            try $0.messages(
                of: room, matching: text, before: cursor == "0" ? "~" : cursor, limit: Self.pageSize
            )
        }
        return FoundMessages(cursor: next ?? "0", messages: found.map { .init(value: $0) })
    }

    private static func day(of request: Request) throws -> Range<UnixMs> {
        func time(_ name: String) -> UnixMs? {
            request.query(name).flatMap { UnixMs($0) }.flatMap {
                (0..<(1 << 44)).contains($0) ? $0 : nil
            }
        }
        guard let fromMs = time("from"), let toMs = time("to"),
            (1...Self.longestDayMs).contains(toMs - fromMs)
        else {
            throw AdminProblem.badRequest(
                "from and to are required: Unix milliseconds, up to 25 hours apart")
        }
        return fromMs..<toMs
    }

    private func totals(_ request: Request) async throws -> TotalsReply {
        let times = try Self.day(of: request)
        AdminDeadline.allow(waitMs: 10_000)
        let day = try await days.tally(of: times) { last in
            try await AdminHistory.read(request, runner) { history in
                var day = last ?? DayTotals(times)
                try day.advance(in: history, isOver: Self.timer())
                return day
            }
        }
        let exportedMs = try await AdminHistory.read(request, runner) { try $0.exportedBeforeMs() }
        let postings = day.postings.sorted { $0.key < $1.key }.map { Self.sum($1, kind: $0) }
        return TotalsReply(
            complete: day.isComplete, paid: Self.sum(day.orders.paid),
            refunded: Self.sum(day.orders.refunded), postings: postings, exportedBefore: exportedMs)
    }

    /// A function that becomes true once a step has had its time.
    private static func timer() -> () -> Bool {
        let end = ContinuousClock.now + stepTime
        return { ContinuousClock.now >= end }
    }

    private static func sum(_ sum: DayTotals.Sum, kind: String? = nil) -> MoneySum {
        MoneySum(kind: kind, count: sum.count, fen: sum.fen)
    }
}
