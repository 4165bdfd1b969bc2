import NodeRuntime

/// `GET /v1/providers/probe`.
package struct ProviderProbes: ReplyRecord, Decodable {
    package struct Provider: ReplyRecord, Decodable {
        package var name = ""
        /// Empty if the provider has replied to each query.
        package var problems: [String] = []
        /// What its settings lack.
        package var warnings: [String] = []
    }

    package var node = ""
    package var providers: [Provider] = []
}

/// `POST /v1/providers/retry`.
package struct RetriedPayouts: ReplyRecord, Decodable {
    /// The accounts whose payouts had stopped on this node.
    package var providers: [String] = []
}

/// Lets an operator try this node's accounts at the payment providers.
enum AdminProviders {
    static func add(to routes: AdminRoutes, _ runner: NodeRunner) {
        routes.serve(AdminAPI.retryPayouts) { _, _ in
            RetriedPayouts(providers: runner.retryStoppedPayouts())
        }
        routes.serve(AdminAPI.providers) { _, _ in
            // A query and the download of a new certificate may take 10 s each.
            AdminDeadline.allow(waitMs: 20_000)
            return await ProviderProbes(
                node: runner.options.name,
                providers: runner.probeProviders().map {
                    .init(name: $0.name, problems: $0.problems, warnings: $0.warnings)
                })
        }
    }
}
