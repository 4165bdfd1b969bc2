import RouteTestSupport

@testable import EdgeAdmin

extension TestMarket {
    /// The node's admin API, as staff call it.
    var admin: RouteClient { RouteClient(AdminServer.responder(node.runner)) }
}
