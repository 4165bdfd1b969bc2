import EdgeMachine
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
    private let days = SharedTallies<Range<UnixMs>, DayTotals>()

    init(_ runner: NodeRunner) { self.runner = runner }

    func add(to router: RouterGroup<BasicRequestContext>) {
        router.get("v1/search/shows") { request, _ in
            let text = request.query("text") ?? ""
            let found = try await AdminHistory.read(request, runner) {
                try $0.shows(matching: text, limit: 25)
            }
            return AdminJSON.response(.map([.init("rooms", .array(found))]))
        }
        router.get("v1/shows/{id}") { try await show($0, $1) }
        router.get("v1/shows/{id}/messages") { try await messages($0, $1) }
        router.get("v1/totals") { request, _ in try await totals(request) }
    }

    private func show(_ request: Request, _ context: BasicRequestContext) async throws -> Response {
        let room = try AdminPoolRequest.pool(inPathOf: context).description
        AdminDeadline.allow(waitMs: 10_000)
        let show = try await shows.tally(of: room) { last in
            let epoch = try await epoch(of: room)
            return try await AdminHistory.read(request, runner) { history in
                var show = last ?? ShowTotals(room: room)
                try show.advance(epoch: epoch, in: history, isOver: Self.timer())
                try show.useTrueAmounts(in: history, accountID: runner.accountID)
                return show
            }
        }
        let pools = show.pools.map {
            Value.map([
                .init("kind", .text($0.isSale ? "stock" : "rain")), .init("id", .text($0.id)),
                .init("attached", .boolean($0.isAttached)),
            ])
        }
        let orders = show.orders.map { AdminHistory.value($0, namesUser: true) }
        return AdminJSON.response(
            .map([
                .init("complete", .boolean(show.isComplete)), .init("pools", .array(pools)),
                .init("placed", .integer(show.orderCount)), .init("paid", Self.value(show.paid)),
                .init("refunded_fen", .integer(show.refundedFen)),
                .init("gifts", Self.value(show.gifts)), .init("packets", Self.value(show.packets)),
                .init("orders", .array(orders)),
            ]))
    }

    private func epoch(of room: String) async throws -> String {
        let command = RoomCommand.info
        guard let arguments = try? CommandArguments(command.spec, words: [Array(room.utf8)]) else {
            throw AdminProblem.badRequest("\(room) is not the id of a room")
        }
        return try await runner.ask(command.call(arguments, settings: runner.options.rooms))
            .fields().text("epoch")
    }

    private func messages(_ request: Request, _ context: BasicRequestContext) async throws
        -> Response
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
        return AdminJSON.response(
            .map([.init("cursor", .text(next ?? "0")), .init("messages", .array(found))]))
    }

    private func totals(_ request: Request) async throws -> Response {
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
        AdminDeadline.allow(waitMs: 10_000)
        let day = try await days.tally(of: fromMs..<toMs) { last in
            try await AdminHistory.read(request, runner) { history in
                var day = last ?? DayTotals(fromMs..<toMs)
                try day.advance(in: history, isOver: Self.timer())
                return day
            }
        }
        let exportedMs = try await AdminHistory.read(request, runner) { try $0.exportedBeforeMs() }
        let postings = day.postings.sorted { $0.key < $1.key }.map {
            Self.value($0.value, adding: [.init("kind", .text($0.key))])
        }
        return AdminJSON.response(
            .map([
                .init("complete", .boolean(day.isComplete)),
                .init("paid", Self.value(day.orders.paid)),
                .init("refunded", Self.value(day.orders.refunded)),
                .init("postings", .array(postings)),
                .init("exported_before", exportedMs.map(Value.integer) ?? .null),
            ]))
    }

    /// A function that becomes true once a step has had its time.
    private static func timer() -> () -> Bool {
        let end = ContinuousClock.now + stepTime
        return { ContinuousClock.now >= end }
    }

    private static func value(_ sum: DayTotals.Sum, adding fields: [Value.Field] = []) -> Value {
        .map(fields + [.init("count", .integer(sum.count)), .init("fen", .integer(sum.fen))])
    }

    /// The entries under `paths` in the OpenAPI document.
    static let contract = """
          /v1/search/shows:
            get:
              summary: Up to 25 rooms by a part of the title or the beginning of the id, live ones first.
              parameters: [{name: text, in: query, schema: {type: string}}]
              responses: {"200": {$ref: "#/components/responses/done"}}
          /v1/shows/{id}:
            get:
              summary: The pools, revenue and newest orders of a room's latest broadcast.
              parameters: [{$ref: "#/components/parameters/id"}]
              responses: {"200": {$ref: "#/components/responses/done"}}
          /v1/shows/{id}/messages:
            get:
              summary: The chat messages of a room that have a text or a sender, the newest first.
              parameters:
                - {$ref: "#/components/parameters/id"}
                - {name: text, in: query, required: true, schema: {type: string}}
                - {name: cursor, in: query, schema: {type: string}}
              responses: {"200": {$ref: "#/components/responses/done"}}
          /v1/totals:
            get:
              summary: The orders paid and refunded, and the postings by kind, in up to 25 hours.
              parameters:
                - {name: from, in: query, required: true, schema: {type: integer}}
                - {name: to, in: query, required: true, schema: {type: integer}}
              responses: {"200": {$ref: "#/components/responses/done"}}
        """
}
