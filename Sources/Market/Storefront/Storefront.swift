import Foundation
import HTTPTypes
import Hummingbird
import NIOCore
import Pages

/// Serves the pages, which are compiled into the program, and the routes that only they need.
struct Storefront: Sendable {
    private struct Configuration: Encodable {
        let edgeURL: String?
        let playMoney: Int64?
        var streams: StreamSettings.Playback?
    }

    private let platform: Platform
    private var configuration: Configuration
    private let policy: String
    private let hasCars: Bool

    init(_ platform: Platform, isDemo: Bool) throws {
        self.platform = platform
        hasCars = try platform.settings.hasCars
        let edgeURL = try platform.settings.text("EDGE_PUBLIC_URL")
        configuration = Configuration(edgeURL: edgeURL, playMoney: isDemo ? PlayMoney.fen : nil)
        let streams = try StreamSettings(platform.settings)
        configuration.streams = streams?.playback
        let connections = try ["'self'", edgeURL.map(Self.sources), streams?.webrtcSource]
            .compactMap { $0 }
        // Only a withdrawal inside WeChat loads its script.
        let hasWeChat = try platform.settings.text("WECHAT_APP_ID") != nil
        let scripts = try "'self'" + (hasWeChat ? " " + WeChat.scriptURL(platform.settings) : "")
        policy = """
            default-src 'none'; script-src \(scripts); style-src 'self'; img-src 'self' blob:; \
            connect-src \(connections.joined(separator: " ")); base-uri 'none'; form-action 'none'; \
            media-src http: https:; frame-ancestors 'none'; require-trusted-types-for 'script'
            """
    }

    func register(in registry: inout Registry) {
        registry.routes.get("/") { try file("index.html", for: $0) }
        registry.routes.get("/store/{file}") {
            try file($0.context.parameters.get("file"), for: $0)
        }
        registry.routes.get("/v1/config") { _ in try .json(configuration) }
        registry.routes.get("/v1/accounts/{id}/name", name)
    }

    /// The edge's WebSocket and its list of nodes, as sources of the Content-Security-Policy.
    private static func sources(_ text: String) throws -> String {
        guard let url = URLComponents(string: text), let scheme = url.scheme,
            ["ws", "wss"].contains(scheme),
            let host = url.encodedHost, !host.isEmpty, url.user == nil, url.fragment == nil,
            (1...65_535).contains(url.port ?? 1),
            host.allSatisfy({ $0.isLetter || $0.isNumber || ".-_:[]".contains($0) })
        else {
            throw SettingError("EDGE_PUBLIC_URL", "must be a URL like wss://edge.example.com/v1/ws")
        }
        // The page replaces 0.0.0.0 with its own host, and a policy cannot name an IPv6 address.
        let pattern = host == "0.0.0.0" || host.contains(":") ? "*" : host
        let authority = pattern + (url.port.map { ":\($0)" } ?? "")
        let http = scheme == "wss" ? "https" : "http"
        return "\(scheme)://\(authority) \(http)://\(authority)/v1/nodes"
    }

    private func file(_ name: String?, for call: Call) throws -> Response {
        guard let name, let file = PageFiles.storefront[name] else {
            throw Problem.notFound("this file")
        }
        if name == "index.html", !hasCars {
            // The modules need this before they draw anything, so it is in the page itself.
            let page = String(decoding: file.bytes, as: UTF8.self).replacing(" data-cars", with: "")
            return reply(Array(page.utf8), type: file.type, to: call)
        }
        return reply(file.bytes, type: file.type, to: call)
    }

    /// Browsers may keep a file, but must check that it is still this release's.
    private func reply(_ bytes: [UInt8], type: String, to call: Call) -> Response {
        let tag = "\"\(Crypto.digest(String(decoding: bytes, as: UTF8.self)).prefix(16))\""
        var response =
            call.request.headers[.ifNoneMatch] == tag
            ? Response(status: .notModified)
            : .bytes(ByteBuffer(bytes: bytes), type: type + "; charset=utf-8")
        response.headers[.eTag] = tag
        response.headers[.cacheControl] = "no-cache"
        response.headers[.contentSecurityPolicy] = policy
        return response
    }

    /// The edge's messages and the orders identify users only by id. Guests may read a seller's name.
    private func name(_ call: Call) async throws -> Response {
        let id = try call.path("id").id()
        let account = try await platform.database.readLatest { try Account.find(id, in: $0) }
        if account?.roles.contains(.seller) != true { _ = try await call.userEvenIfBanned() }
        guard let account else { throw Problem.notFound("account \(id)") }
        return try .json(["name": account.name])
    }
}
