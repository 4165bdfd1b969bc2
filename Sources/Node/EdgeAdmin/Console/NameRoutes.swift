import EdgeServer
import EdgeTypes
import Hummingbird
import NodeRuntime
import StoreQueries

/// The names that the console shows beside the ids of users and SKUs. The shop sends its own.
struct NameRoutes: Sendable {
    private static let mostAtOnce = 200
    /// Nodes of earlier protocols neither back up nor erase users' names.
    private static let firstProtocol: UInt16 = 27

    let runner: NodeRunner

    func add(to routes: AdminRoutes) {
        routes.get("/v1/names", "The names of some users.", query: [.optional("users")]) {
            request, _ in try await read(request)
        }
        let body = ["users", "stock"].map { Schema.Field.optional($0, .dictionary(.text)) }
        routes.post(
            "/v1/names", "Sets users' names and SKUs' titles, by id. An empty one removes it.",
            body: body
        ) { request, _ in try await set(AdminBody(request, body)) }
    }

    private func read(_ request: Hummingbird.Request) async throws -> Names {
        let users = (request.query("users") ?? "").split(separator: ",").map(String.init)
        guard users.count <= 100 else {
            throw AdminProblem.badRequest("users has over 100 entries")
        }
        let names = try await AdminHistory.read(request, runner) { try $0.names(ofUsers: users) }
        return Names(names: users.map { names[$0] ?? "" })
    }

    private func set(_ body: AdminBody) async throws -> Done {
        let (users, titles) = (try body.texts("users"), try body.texts("stock"))
        guard users.count + titles.count <= Self.mostAtOnce else {
            throw AdminProblem.badRequest("give at most \(Self.mostAtOnce) users and SKUs")
        }
        for name in [users, titles].flatMap(\.values) { try PoolDisplay.check(name, as: "a name") }
        for user in users.keys where UserName(user) == nil {
            throw AdminProblem.badRequest("\(user.debugDescription) is not a user's id")
        }
        for sku in titles.keys where !(1...64).contains(sku.count) || !sku.allSatisfy(\.isASCII) {
            throw AdminProblem.badRequest("\(sku.debugDescription) is not a SKU")
        }
        for (sku, title) in titles {
            try await PoolDisplay.setTitle(title, of: sku, .stock, runner)
        }
        guard !users.isEmpty else { return Done() }
        guard runner.shared.spoken(runner.options) >= Self.firstProtocol else {
            throw AdminJSON.problem(.tryAgain, "users get names once all nodes are upgraded")
        }
        try await PoolDisplay.write(runner) { try UserNames.set(users, in: $0) }
        return Done()
    }
}
