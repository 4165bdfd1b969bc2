import NodeRuntime
import RouteTestSupport

@testable import EdgeAdmin

/// Runs `body` with the admin API of a new node.
func withAdmin(
    _ configure: (inout NodeOptions) -> Void = { _ in },
    _ body: (RouteClient) async throws -> Void
) async throws {
    try await InProcessNode.with(configure) { node in
        try await body(RouteClient(AdminServer.responder(node.runner)))
    }
}
