import Hummingbird
import NIOCore

/// The routes for load balancers, operators and tools.
struct Operations: Sendable {
    let platform: Platform

    func register(in registry: inout Registry) {
        registry.routes.get("/healthz") { _ in try .json(["status": "alive"]) }
        registry.routes.get("/readyz") { _ in
            _ = try await platform.database.readLatest { try $0.integer("SELECT 1") }
            return try .json(["status": "ready"])
        }
        let specification = ByteBuffer(bytes: PackageResources.openapi_yaml)
        registry.routes.get("/openapi.yaml") { _ in .bytes(specification, type: "application/yaml")
        }
        registry.routes.get("/v1/jobs", Jobs(platform: platform).failing)
    }
}
