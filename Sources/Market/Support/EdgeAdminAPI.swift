import Foundation
import HTTPCalls

/// One connection to a node's admin API.
struct EdgeAdminAPI: Sendable {
    /// The nodes' token that only erases users and sets names. `EDGE_ADMIN_TOKEN` takes its place if
    /// it is set.
    static let tokenVariable = "DOWNPOUR_ADMIN_ERASE_TOKEN"

    private let url: String
    private let token: String
    private let curl: Curl

    init(_ settings: Settings) throws {
        // A proxy could read the token.
        curl = Curl(
            "the edge's admin API", connections: 1, usesProxy: false,
            authorities: try settings.text("EDGE_CA"))
        let url = try settings.serverURL("EDGE_ADMIN_URL") ?? ""
        guard url.hasPrefix("http://") || url.hasPrefix("https://") else {
            throw SettingError(
                "EDGE_ADMIN_URL",
                "must name a node's admin API, like https://10.0.0.11:7603, so that deleted "
                    + "accounts' messages are erased")
        }
        let own = try settings.text("EDGE_ADMIN_TOKEN")
        guard let token = try own ?? settings.variable(Self.tokenVariable), !token.isEmpty else {
            throw SettingError(
                variable: Self.tokenVariable, "is not set; give it the value that the nodes have")
        }
        self.url = url.hasSuffix("/") ? String(url.dropLast()) : url
        self.token = token
    }

    /// - Parameter actor: puts the request into the console's log of actions, under this name.
    func post(_ path: String, _ body: some Encodable, actor: String? = nil, timeoutMs: Int = 5_000)
        async throws -> Curl.Reply
    {
        try await curl.http(
            "POST", url + path, body: JSONEncoder().encode(body),
            headers: ["Authorization: Bearer \(token)"] + (actor.map { ["X-Actor: \($0)"] } ?? []),
            timeoutMs: timeoutMs)
    }
}
