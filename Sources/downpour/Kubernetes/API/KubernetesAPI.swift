import CLIShared
import Foundation
import HTTPCalls

/// The API server, as a pod reaches it with its service account, within its own namespace.
struct KubernetesAPI {
    enum Resource: String {
        case secrets, configmaps, pods, persistentvolumeclaims, statefulsets, jobs

        var group: String {
            switch self {
            case .secrets, .configmaps, .pods, .persistentvolumeclaims: "api/v1"
            case .statefulsets: "apis/apps/v1"
            case .jobs: "apis/batch/v1"
            }
        }
    }

    private struct List<Item: Decodable>: Decodable {
        let items: [Item]
    }

    private struct Status: Decodable {
        let message: String
    }

    private static let account = "/var/run/secrets/kubernetes.io/serviceaccount/"
    private static let attempts = 30

    private let base: String
    private let namespace: String

    init() throws {
        let environment = ProcessInfo.processInfo.environment
        guard let host = environment["KUBERNETES_SERVICE_HOST"],
            let port = environment["KUBERNETES_SERVICE_PORT"],
            let namespace = try? String(contentsOfFile: Self.account + "namespace", encoding: .utf8)
        else { throw JobFailure("this command runs only in a pod with a service account") }
        base = "https://\(host.contains(":") ? "[\(host)]" : host):\(port)"
        self.namespace = namespace
    }

    /// Nil if there is no such object.
    func get<Object: Decodable>(_ resource: Resource, _ name: String) async throws -> Object? {
        let reply = try await call("GET", resource, "/" + name, accepting: [404])
        return reply.status == 404 ? nil : try Self.decode(reply)
    }

    /// - Parameter app: only the objects whose label `app` has this value.
    func list<Item: Decodable>(_ resource: Resource, app: String? = nil) async throws -> [Item] {
        let reply = try await call("GET", resource, app.map { "?labelSelector=app%3D" + $0 } ?? "")
        return (try Self.decode(reply) as List<Item>).items
    }

    /// An object that has the name already stays as it is.
    func create(
        _ resource: Resource, _ name: String, labels: [String: String] = [:],
        _ fields: [String: Any]
    ) async throws {
        let metadata: [String: Any] = ["name": name, "labels": labels]
        let object = fields.merging(["metadata": metadata]) { $1 }
        try await call("POST", resource, "", object, accepting: [409])
    }

    /// Sends a JSON merge patch.
    func patch(_ resource: Resource, _ name: String, _ fields: [String: Any]) async throws {
        try await call("PATCH", resource, "/" + name, fields)
    }

    /// Returns before the object is gone, and accepts that it is gone already.
    ///
    /// - Parameter uid: spares a newer object of that name.
    func delete(_ resource: Resource, _ name: String, uid: String? = nil) async throws {
        var options: [String: Any] = ["propagationPolicy": "Background"]
        if let uid { options["preconditions"] = ["uid": uid] }
        try await call("DELETE", resource, "/" + name, options, accepting: [404, 409])
    }

    /// Each call may be repeated, so it is sent again while the server is away.
    @discardableResult
    private func call(
        _ method: String, _ resource: Resource, _ rest: String, _ body: [String: Any]? = nil,
        accepting accepted: Set<Int> = []
    ) async throws -> HTTPReply {
        let path = "/\(resource.group)/namespaces/\(namespace)/\(resource.rawValue)\(rest)"
        var request = HTTPCall(method, base + path, timeoutMs: 10_000)
        (request.usesProxy, request.authorities) = (false, Self.account + "ca.crt")
        request.replyLimitBytes = 256 << 20
        request.body = try body.map { Array(try JSONSerialization.data(withJSONObject: $0)) }
        // The kubelet replaces the token from time to time.
        let token = try String(contentsOfFile: Self.account + "token", encoding: .utf8)
        request.headers = [
            ("Authorization", "Bearer " + token),
            ("Content-Type", "application/" + (method == "PATCH" ? "merge-patch+json" : "json")),
        ]
        var problem = ""
        for _ in 0..<Self.attempts {
            do {
                let reply = try await request.send()
                if (200..<300).contains(reply.status) || accepted.contains(reply.status) {
                    return reply
                }
                problem = (try? Self.decode(reply) as Status)?.message ?? "status \(reply.status)"
                if reply.status == 401 {
                    problem =
                        "Helm has stopped waiting, and removed this Job's account. To go on, run "
                        + "`helm upgrade` again, with a longer --timeout"
                }
                // A role that Helm has just made may not be in force yet.
                guard reply.status >= 500 || [403, 429].contains(reply.status) else { break }
            } catch {
                problem = "\(error)"
            }
            try await Task.sleep(for: .seconds(2))
        }
        throw JobFailure("Kubernetes did not accept \(method) \(path): \(problem)")
    }

    private static func decode<Object: Decodable>(_ reply: HTTPReply) throws -> Object {
        try JSONDecoder().decode(Object.self, from: Data(reply.body))
    }
}
