import Authentication
import EdgeServer
import EdgeTypes
import EventQueues
import Foundation
import HTTPTypes
import Hummingbird
import NodeBasics
import NodeRuntime
import RedisStore
import RedisSync
import Sinks
import StoreQueries

/// The routes that the console reads in addition to those of the command line.
enum ConsoleRoutes {
    private static let prefixLimit = 32

    static func add(to router: RouterGroup<BasicRequestContext>, _ runner: NodeRunner) {
        let scraper = ClusterScraper(runner)
        router.get("v1/access") { _, _ in access(runner) }
        router.get("v1/commands") { _, _ in
            AdminJSON.response(.map([.init("commands", CommandForms.all)]))
        }
        router.get("v1/cluster/metrics") { request, _ in try await metrics(request, scraper) }
        router.get("v1/rains/:id/amounts") { request, context in
            // The store reads every claim of the rain.
            AdminDeadline.allow(waitMs: 10_000)
            return try await amounts(request, context, runner)
        }
        router.get("v1/dead-letters") { request, _ in try await deadLetters(request, runner) }
    }

    /// Tells a page whether the node would accept its changes.
    private static func access(_ runner: NodeRunner) -> Response {
        let (options, caller) = (runner.options, AdminCaller.current)
        let hasTokens = !options.isAdminOpen
        let mayChange = hasTokens ? caller.isOperator : NodeOptions.isLoopback(options.admin.host)
        return AdminJSON.response(
            .map([
                .init("node", .text(options.name)), .init("version", .text(Program.version)),
                .init("cluster", runner.cluster.map { .text($0.plan.name) } ?? .null),
                .init("tokens", .boolean(hasTokens)), .init("may_change", .boolean(mayChange)),
                .init("account", caller.account.map { .text($0.name) } ?? .null),
                .init("roles", .array(caller.roles.map { .text($0.rawValue) })),
                .init("changes", .array(caller.listedChanges.map { .text($0) })),
            ]))
    }

    private static func metrics(
        _ request: Hummingbird.Request, _ scraper: ClusterScraper
    ) async throws -> Response {
        let given = request.uri.queryParameters["prefix"].map(String.init) ?? "downpour_"
        let prefixes = given.split(separator: ",").map { Array($0.utf8) }
        guard (1...prefixLimit).contains(prefixes.count) else {
            throw AdminProblem.badRequest(
                "prefix has \(prefixes.count) entries; give 1 to \(prefixLimit), separated by commas"
            )
        }
        let scrape = await scraper.scrape()
        let nodes = scrape.pages.map { page in
            Value.map([
                .init("name", .text(page.node)), .init("at", .integer(page.atMs)),
                .init("samples", page.error == nil ? .text(page.samples(prefixes)) : .null),
                .init("error", page.error.map { .text($0) } ?? .null),
            ])
        }
        return AdminJSON.response(
            .map([.init("nodes", .array(nodes)), .init("omitted", .integer(Int64(scrape.omitted)))])
        )
    }

    private static func amounts(
        _ request: Hummingbird.Request, _ context: BasicRequestContext, _ runner: NodeRunner
    ) async throws -> Response {
        let raw = try context.parameters.require("id")
        let id = raw.removingPercentEncoding ?? raw
        guard let name = Text64(id.utf8), !name.isEmpty else {
            throw AdminProblem.badRequest("a rain's id must be 1-64 of A-Z a-z 0-9 . _ : -")
        }
        let histogram = try await AdminHistory.read(request, runner) { history in
            try history.sampleAmounts(ofRain: name.description).map(AmountHistogram.init)
        }
        guard let histogram else {
            throw AdminProblem(
                status: .notFound, code: "not-found",
                detail: "the store has no rain \(name); a new rain takes a moment to get there")
        }
        return AdminJSON.response(histogram.value)
    }

    private static func deadLetters(
        _ request: Hummingbird.Request, _ runner: NodeRunner
    ) async throws -> Response {
        let count = try AdminSinks.count(of: request)
        var letters: [DeadLetter] = []
        var redisError = Value.null
        if let address = runner.options.redis {
            do {
                letters = try await BackgroundThread.run {
                    let connection = try RedisConnection(address, name: "downpour-admin")
                    return try DeadLetters.list(connection, limit: count)
                }
            } catch {
                redisError = .text("\(error)")
            }
        }
        var listed: [ListedLetter] = []
        var storeError = Value.null
        do {
            listed =
                try await AdminSinks.withCatalog(runner) { try $0.deadLetters(limit: count) } ?? []
        } catch let problem as AdminProblem where runner.options.sinks.isEmpty {
            // Without sinks, this route has always replied while the store is down.
            storeError = .text(problem.detail)
        }
        listed += letters.map { ListedLetter($0) }
        listed.sort { $0.timeMs < $1.timeMs }
        let rows = listed.prefix(count).map(AdminSinks.value)
        return AdminJSON.response(
            .map([
                .init("letters", .array(rows)), .init("redisError", redisError),
                .init("storeError", storeError),
            ]))
    }

    /// The entries under `paths` in the OpenAPI document.
    static let contract = """
          /:
            get:
              summary: The console's page. Its files are under /console/.
              responses: {"200": {description: HTML.}}
          /v1/access:
            get:
              summary: The node's name and version, and whether a web page may make changes with this token.
              responses:
                "200": {$ref: "#/components/responses/done"}
                "401": {$ref: "#/components/responses/problem"}
          /v1/cluster/metrics:
            get:
              summary: The metrics of this node and of the live members of its cluster, as Prometheus text.
              parameters:
                - name: prefix
                  in: query
                  description: Beginnings of the wanted metrics' names, separated by commas.
                  schema: {type: string, default: downpour_}
              responses:
                "200": {$ref: "#/components/responses/done"}
                "400": {$ref: "#/components/responses/problem"}
          /v1/rains/{id}/amounts:
            get:
              summary: A histogram of a rain's amounts, from a bounded sample of the store's claims.
              parameters:
                - {$ref: "#/components/parameters/id"}
                - {$ref: "#/components/parameters/seen"}
              responses:
                "200": {$ref: "#/components/responses/done"}
                "404": {$ref: "#/components/responses/problem"}
                "503": {$ref: "#/components/responses/problem"}
          /v1/dead-letters:
            get:
              summary: The oldest dead letters.
              parameters:
                - {name: count, in: query, schema: {type: integer, minimum: 1, maximum: 200}}
              responses:
                "200": {$ref: "#/components/responses/done"}
                "400": {$ref: "#/components/responses/problem"}
                "503": {$ref: "#/components/responses/problem"}
        """
}
