import EdgeLedger
import EdgeMachine
import EdgeTypes
import Foundation
import HTTPTypes
import Hummingbird
import NIOCore
import NodeBasics
import NodeRuntime
import Pools
import StoreQueries
import Wallets

/// Lists and lookups from the store: campaigns with their titles, orders, payments and actions.
struct SearchRoutes: Sendable {
    typealias Request = Hummingbird.Request

    let runner: NodeRunner

    func add(to router: RouterGroup<BasicRequestContext>) {
        for family in PoolSearch.Family.allCases {
            router.get("v1/search/\(family.rawValue)") { request, _ in
                try await pools(family, request)
            }
            router.get("v1/titles/\(family.rawValue)") { request, _ in
                try await titles(family, request)
            }
            router.post("v1/\(family.rawValue)/{id}/title") { try await setTitle(family, $0, $1) }
        }
        router.get("v1/stock/{id}/orders") { try await orders($0, $1) }
        router.get("v1/search/payments") { request, _ in try await payments(request) }
        router.get("v1/actions") { request, _ in try await actions(request) }
    }

    private func pools(_ family: PoolSearch.Family, _ request: Request) async throws -> Response {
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
        return page("ids", found.map { ("\($0.value)~\($0.name)", .text($0.name)) }, count)
    }

    private func titles(_ family: PoolSearch.Family, _ request: Request) async throws -> Response {
        let ids = (request.query("ids") ?? "").split(separator: ",").map(String.init)
        guard ids.count <= 100 else { throw AdminProblem.badRequest("ids has over 100 entries") }
        let titles = try await AdminHistory.read(request, runner) {
            try $0.titles(of: ids.filter { $0.allSatisfy(\.isASCII) }, family)
        }
        return AdminJSON.response(
            .map([.init("titles", .array(ids.map { .text(titles[$0] ?? "") }))]))
    }

    private func setTitle(
        _ family: PoolSearch.Family, _ request: Request, _ context: BasicRequestContext
    ) async throws -> Response {
        let name = try AdminPoolRequest.pool(inPathOf: context)
        let title = try await AdminBody(request, keys: ["title"]).text("title") ?? ""
        guard title.unicodeScalars.count <= PoolTitles.longest,
            !title.unicodeScalars.contains(where: { $0.properties.generalCategory == .control })
        else {
            throw AdminProblem.badRequest(
                "a title is one line of up to \(PoolTitles.longest) characters")
        }
        try await AdminPools.require(name, family == .rains ? .rainInfo : .stockInfo, runner)
        guard let store = try NodeRunner.storeURL(runner.options) else {
            throw AdminProblem(
                status: .notFound, code: "no-store", detail: "this node has no store")
        }
        let isSet: Bool
        do {
            isSet = try await BackgroundThread.run {
                try PoolTitles.set(title, of: name.description, family, in: store)
            }
        } catch {
            throw AdminJSON.problem(.tryAgain, "\(error)")
        }
        return try AdminJSON.response(
            isSet
                ? CoreAnswer.ok
                : .error(.full, "the store has \(PoolTitles.limit) titles of open pools; empty one")
        )
    }

    private func orders(_ request: Request, _ context: BasicRequestContext) async throws -> Response
    {
        let sku = try AdminPoolRequest.pool(inPathOf: context).description
        let (state, count) = (request.query("state"), try count(request))
        guard (sku + (state ?? "")).allSatisfy(\.isASCII) else { return page("orders", [], count) }
        let after = try cursor(request).map { ($0.value, Int64($0.name) ?? 0) } ?? (.max, .max)
        let (found, exported) = try await AdminHistory.readNotingExports(request, runner) {
            history in
            try history.orders(
                ofSKU: sku, state: state, after: after, limit: count + 1,
                accountID: runner.accountID
            ).map {
                (
                    "\($0.position.atMs)~\($0.position.id)",
                    AdminHistory.value($0.order, namesUser: true)
                )
            }
        }
        return page("orders", found, count, adding: exported)
    }

    private func payments(_ request: Request) async throws -> Response {
        let id = request.query("id") ?? ""
        var trades: [Value] = []
        for candidate in [id] + runner.receiptIDs(ofTransaction: id) where runner.hasCashier {
            switch await AdminCommands.read(TradeCommand.info.declared, candidate, runner) {
            case .body(let trade): trades.append(trade)
            case .error(let code, let detail) where code != .noOrder && code != .badArgument:
                throw AdminJSON.problem(code, detail)
            default: break
            }
        }
        var (rows, exported) = ([Value](), [Value.Field("exported_before", .null)])
        if runner.history != nil {
            (rows, exported) = try await AdminHistory.readNotingExports(request, runner) {
                try $0.payments(withID: id)
            }
        }
        return AdminJSON.response(
            .map(
                [
                    .init("payments", .array(rows)), .init("trades", .array(trades)),
                    .init("providers", .array(runner.cashierProviders.map { .text($0) })),
                ] + exported))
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

    /// - Parameter rows: one more than `count` if another page follows.
    private func page(
        _ key: String, _ rows: [(cursor: String, value: Value)], _ count: Int,
        adding fields: [Value.Field] = []
    )
        -> Response
    {
        AdminJSON.response(
            .map(
                [
                    .init("cursor", .text(rows.count > count ? rows[count - 1].cursor : "0")),
                    .init(key, .array(rows.prefix(count).map(\.value))),
                ] + fields))
    }

    // MARK: OpenAPI

    static var contract: String {
        func read(_ path: String, _ summary: String, _ query: String) -> String {
            let id = path.contains("{id}") ? [##"{$ref: "#/components/parameters/id"}"##] : []
            let others = query.split(separator: " ").map {
                "{name: \($0), in: query, schema: {type: string}}"
            }
            return """
                  \(path):
                    get:
                      summary: \(summary)
                      parameters: [\((id + others).joined(separator: ", "))]
                      responses: {"200": {$ref: "#/components/responses/done"}}
                """
        }
        var paths = [
            read("/v1/commands", "The declared commands, with their routes and arguments.", ""),
            read(
                "/v1/stock/{id}/orders", "A SKU's orders, the newest first.", "state cursor count"),
            read("/v1/search/payments", "The payments that have an id.", "id"),
            read("/v1/actions", "What people have done, the newest first.", "actor cursor count"),
        ]
        for family in PoolSearch.Family.allCases {
            paths += [
                read(
                    "/v1/search/\(family)", "Pools by id or title.", "text state sort cursor count"),
                read("/v1/titles/\(family)", "The titles of some pools.", "ids"),
                """
                  /v1/\(family)/{id}/title:
                    post:
                      summary: Sets a pool's title. An empty one removes it.
                      parameters: [{$ref: "#/components/parameters/id"}]
                      requestBody:
                        content:
                          application/json:
                            schema: {type: object, properties: {title: {type: string}}}
                      responses: {"200": {$ref: "#/components/responses/done"}}
                """,
            ]
        }
        return paths.joined(separator: "\n")
    }
}
