import EdgeLedger
import EdgeTypes
import Foundation
import HTTPTypes
import Hummingbird
import NIOCore
import NodeRuntime
import Pools
import Rooms
import StoreQueries
import Wallets

/// Lists and lookups from the store: campaigns with their titles, orders, payments and actions.
struct SearchRoutes: Sendable {
    typealias Request = Hummingbird.Request

    let runner: NodeRunner

    func add(to routes: AdminRoutes) {
        let page: [Schema.Field] = [.optional("cursor"), .optional("count", .count(1...1_000))]
        let search = ["text", "state", "sort"].map { Schema.Field.optional($0) } + page
        for family in PoolSearch.Family.allCases {
            routes.get("/v1/search/\(family.rawValue)", "Pools by id or title.", query: search) {
                request, _ in
                try await pools(family, request)
            }
            routes.get(
                "/v1/titles/\(family.rawValue)", "The titles of some pools.",
                query: [.optional("ids")]
            ) { request, _ in
                try await titles(family, request)
            }
            routes.post(
                "/v1/\(family.rawValue)/{id}/title",
                "Sets a pool's title. An empty one removes it.", body: [.optional("title")]
            ) { try await setTitle(family, $0, $1) }
        }
        routes.get(
            "/v1/stock/{id}/orders", "A SKU's orders, the newest first.",
            query: [.optional("state")] + page
        ) { try await orders($0, $1) }
        routes.get(
            "/v1/search/orders", "Up to 100 orders that have this note.", query: [.required("note")]
        ) { request, _ in try await notedOrders(request) }
        routes.get("/v1/search/payments", "The payments that have an id.", query: [.optional("id")])
        { request, _ in try await payments(request) }
        routes.get(
            "/v1/actions", "What people have done, the newest first.",
            query: [.optional("actor")] + page, reply: .json(ActionPage.schema)
        ) { request, _ in try await actions(request) }
    }

    private func pools(_ family: PoolSearch.Family, _ request: Request) async throws -> FoundPools {
        guard let order = PoolSearch.Order(rawValue: request.query("sort") ?? "newest"),
            let filter = PoolSearch.Filter(rawValue: request.query("state") ?? "all")
        else {
            throw AdminProblem.badRequest(
                "sort is newest or largest; state is active, closed or all")
        }
        var search = PoolSearch(family)
        (search.order, search.filter, search.text) = (order, filter, request.query("text") ?? "")
        if let cursor = try cursor(request) { search.after = cursor }
        let count = try count(request)
        let found = try await AdminHistory.read(request, runner) { [search] in
            try search.page(in: $0, limit: count + 1)
        }
        return FoundPools(
            cursor: next(found.map { "\($0.value)~\($0.name)" }, count),
            ids: found.prefix(count).map(\.name))
    }

    private func titles(_ family: PoolSearch.Family, _ request: Request) async throws -> Titles {
        let ids = (request.query("ids") ?? "").split(separator: ",").map(String.init)
        guard ids.count <= 100 else { throw AdminProblem.badRequest("ids has over 100 entries") }
        let titles = try await AdminHistory.read(request, runner) {
            try $0.titles(of: ids.filter { $0.allSatisfy(\.isASCII) }, family)
        }
        return Titles(titles: ids.map { titles[$0] ?? "" })
    }

    private func setTitle(
        _ family: PoolSearch.Family, _ request: Request, _ context: BasicRequestContext
    ) async throws -> Done {
        let name = try AdminPoolRequest.pool(inPathOf: context)
        let title = try await PoolDisplay.title(in: AdminBody(request, keys: ["title"]))
        try await AdminPools.require(name, family == .rains ? .rainInfo : .stockInfo, runner)
        try await AdminSpending(runner).checkDisplay(
            of: PoolName(family == .rains ? .rain : .stock, name.description))
        try await PoolDisplay.setTitle(title, of: name.description, family, runner)
        return Done()
    }

    private func orders(_ request: Request, _ context: BasicRequestContext) async throws
        -> OrderSearch
    {
        let name = try AdminPoolRequest.pool(inPathOf: context)
        let sku = name.description
        let (state, count) = (request.query("state"), try count(request))
        guard (sku + (state ?? "")).allSatisfy(\.isASCII) else { return OrderSearch(cursor: "0") }
        let after = try cursor(request).map { ($0.value, $0.name) } ?? (.max, "")
        let lag = await StoreLag(name, .stock, runner)
        let ((found, missing), exportedMs, gaps) = try await AdminHistory.readNotingExports(
            request, runner
        ) { history in
            let found = try history.orders(
                ofSKU: sku, state: state, after: after, limit: count + 1,
                accountID: runner.accountID
            ).map {
                (
                    "\($0.position.atMs)~\($0.position.id)",
                    AdminHistory.reply($0.order, namesUser: true)
                )
            }
            return (found, try lag.missing(in: history))
        }
        return OrderSearch(
            cursor: next(found.map(\.0), count), orders: found.prefix(count).map(\.1),
            exportedBefore: .some(exportedMs), gaps: gaps, missing: missing)
    }

    private func notedOrders(_ request: Request) async throws -> NotedOrders {
        guard let note = OrderNote((request.query("note") ?? "").utf8) else {
            throw AdminProblem.badRequest("note must be \(OrderNote.rule)")
        }
        let (orders, exportedMs, gaps) = try await AdminHistory.readNotingExports(request, runner) {
            try $0.orders(noted: note, limit: 100).map { AdminHistory.reply($0, namesUser: true) }
        }
        return NotedOrders(orders: orders, exportedBefore: exportedMs, gaps: gaps)
    }

    private func payments(_ request: Request) async throws -> FoundPayments {
        let id = request.query("id") ?? ""
        var reply = FoundPayments(providers: runner.cashierProviders)
        for candidate in [id] + runner.receiptIDs(ofTransaction: id) {
            switch await AdminCommands.read(TradeCommand.info.declared, candidate, runner) {
            case .body(let trade): reply.trades.append(.init(value: trade))
            case .error(let code, let detail) where code != .noOrder && code != .badArgument:
                throw AdminJSON.problem(code, detail)
            default: break
            }
        }
        guard runner.history != nil else { return reply }
        let (rows, exportedMs, gaps) = try await AdminHistory.readNotingExports(request, runner) {
            try $0.payments(withID: id)
        }
        reply.payments = rows.map { .init(value: $0) }
        (reply.exportedBefore, reply.gaps) = (exportedMs, gaps)
        return reply
    }

    private func actions(_ request: Request) async throws -> Response {
        let (actor, count) = (request.query("actor"), try count(request))
        let before = try cursor(request)?.value ?? .max
        let found = try await AdminHistory.read(request, runner) {
            try $0.actions(of: actor, before: before, limit: count + 1)
        }
        let next = found.count > count ? found[count - 1].id : 0
        let rows = found.prefix(count).map(\.data).joined(separator: ",")
        return Response(
            status: .ok, headers: [.contentType: "application/json"],
            body: .init(
                byteBuffer: ByteBuffer(string: #"{"cursor":"\#(next)","actions":[\#(rows)]}"#)))
    }

    // MARK: Pages

    private func count(_ request: Request) throws -> Int {
        guard let count = Int(request.query("count") ?? "100"), (1...1_000).contains(count) else {
            throw AdminProblem.badRequest("count must be 1 to 1000")
        }
        return count
    }

    private func cursor(_ request: Request) throws -> PoolSearch.Position? {
        guard let text = request.query("cursor"), text != "0" else { return nil }
        let number = text.prefix { $0 != "~" }
        guard let value = Int64(number), text.allSatisfy(\.isASCII) else {
            throw AdminProblem.badRequest("cursor must be 0 or the cursor of the previous page")
        }
        return (value, String(text.dropFirst(number.count + 1)))
    }

    /// - Parameter cursors: one for each row found, which is one more than `count` if a page follows.
    private func next(_ cursors: [String], _ count: Int) -> String {
        cursors.count > count ? cursors[count - 1] : "0"
    }
}
