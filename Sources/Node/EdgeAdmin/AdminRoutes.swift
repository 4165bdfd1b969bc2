import HTTPTypes
import Hummingbird
import Synchronization

/// Adds routes to the router and to the OpenAPI document at once. The type that a handler returns
/// is the schema of its reply.
struct AdminRoutes {
    typealias Handler<Reply> = @Sendable (Request, BasicRequestContext) async throws -> Reply

    let router: RouterGroup<BasicRequestContext>
    let contract: AdminContract

    func get<Reply: ReplyPart>(
        _ path: String, _ summary: String, query: [Schema.Field] = [],
        use handler: @escaping Handler<Reply>
    ) {
        add(
            .init(
                method: "GET", path: path, summary: summary, reply: .json(Reply.schema),
                query: query), json: handler)
    }

    func post<Reply: ReplyPart>(
        _ path: String, _ summary: String, query: [Schema.Field] = [], body: [Schema.Field] = [],
        use handler: @escaping Handler<Reply>
    ) {
        add(
            .init(
                method: "POST", path: path, summary: summary, reply: .json(Reply.schema),
                query: query, body: body), json: handler)
    }

    func serve<Body, Reply: ReplyPart>(
        _ endpoint: Endpoint<Body, Reply>, use handler: @escaping Handler<Reply>
    ) {
        add(endpoint.operation, json: handler)
    }

    /// For a reply that is not JSON, or is encoded already.
    func get(
        _ path: String, _ summary: String, query: [Schema.Field] = [], reply: APIOperation.Content,
        use handler: @escaping Handler<Response>
    ) {
        add(
            .init(method: "GET", path: path, summary: summary, reply: reply, query: query),
            use: handler)
    }

    func add(_ operation: APIOperation, use handler: @escaping Handler<Response>) {
        contract.add(operation)
        // The router wants one name for a parameter at one place. The contract keeps the released name.
        let path = operation.path.replacing("/v1/users/{id}/", with: "/v1/users/{user}/")
        router.on(RouterPath(path), method: .init(operation.method)!, use: handler)
    }

    private func add(_ operation: APIOperation, json handler: @escaping Handler<any ReplyPart>) {
        add(operation) { try await handler($0, $1).response() }
    }
}

/// The admin API's OpenAPI document. It is written when it is first requested.
final class AdminContract: Sendable {
    private let state = Mutex<(operations: [APIOperation], yaml: String?)>(([], nil))

    func add(_ operation: APIOperation) { state.withLock { $0.operations.append(operation) } }

    var yaml: String {
        state.withLock { state in
            if let yaml = state.yaml { return yaml }
            let yaml = OpenAPIWriter.yaml(
                title: "Downpour admin API",
                description: "Operators' commands. Amounts are in fen, times in Unix milliseconds. "
                    + "Replies may gain fields and outcomes. Errors are RFC 9457 problem+json.",
                port: 7603, schemes: ["bearer": "bearer", "password": "basic"],
                security: ["bearer", "password", nil], state.operations + APIOperation.commands)
            state.yaml = yaml
            return yaml
        }
    }
}
