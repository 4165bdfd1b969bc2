import Foundation
import Hummingbird
import NIOCore

/// Gives hosts their stream keys, and decides for the streaming server who may publish.
///
/// Hosts publish by RTMP or RTMPS only. WebRTC uses no STUN or TURN server.
struct Streams: Sendable {
    static let hookPath = "/v1/streams/authorization"

    /// What the studio shows. Only the host gets it.
    private struct Ingest: Encodable {
        let server: String
        let key: String?
        let state: ShowStream.State?
        let isServerReachable: Bool
        let isServerFull: Bool
    }

    /// The request of MediaMTX's `authHTTPAddress`. Its releases add fields, which are ignored.
    private struct Attempt: Decodable {
        let action: String
        let path: String?
        let `protocol`: String?
        let ip: String?
        let query: String?
        let user: String?
        let password: String?
    }

    private let platform: Platform
    /// Nil if the shop has no streaming server.
    let watch: StreamWatch?

    init(_ platform: Platform) throws {
        self.platform = platform
        watch = try StreamSettings(platform.settings).map { StreamWatch(platform, $0) }
    }

    func register(in registry: inout Registry) {
        registry.routes.get("/v1/me/shows/{id}/stream") { try await ingest(of: $0.ownShow()) }
        registry.routes.post("/v1/me/shows/{id}/stream", replaceKey)
        registry.routes.post("/v1/streams/authorization", authorize)
        registry.loop("forgetting the keys of ended shows", every: .seconds(600), forgetKeys)
        watch?.register(in: &registry)
    }

    private func configured() throws -> StreamWatch {
        guard let watch else { throw Problem.notFound("a streaming server of this shop") }
        return watch
    }

    private func ingest(of show: Show) async throws -> Response {
        let watch = try configured()
        try show.checkNotEnded()
        let (stream, hasRoom) = try await platform.database.readLatest { db in
            let stream = try ShowStream.all(where: "t.show_id = \(show.id)", in: db).first
            return (stream, try stream.map { try Self.hasRoom(for: $0, watch.settings, in: db) })
        }
        return try .json(
            Ingest(
                server: watch.settings.publishURL,
                key: stream.map { "\($0.name)?key=\($0.secret)" }, state: stream?.state,
                isServerReachable: watch.isReachable, isServerFull: hasRoom == false))
    }

    private func replaceKey(_ call: Call) async throws -> Response {
        let show = try await call.ownShow()
        _ = try configured()
        // Each new key makes all viewers read the show again.
        try await call.limit("stream-key", by: String(show.host), to: 10, per: .seconds(60))
        try await platform.database.write { db in
            try Account.lock(show.host, in: db)
            try Show.get(show.id, in: db).checkNotEnded()
            try ShowStream.replace(of: show.id, in: db)
            try Jobs.add(Show.roomJob, key: String(show.id), in: db)
        }
        return try await ingest(of: show)
    }

    /// It changes nothing and only says yes to those who have a secret, so it needs no token.
    private func authorize(_ call: Call) async throws -> Response {
        let settings = try configured().settings
        guard let body = try? await call.request.body.collect(upTo: 4_096),
            let attempt = try? JSONDecoder().decode(
                Attempt.self, from: Data(body.readableBytesView))
        else { throw Problem.invalid("body", "must be an authentication request of MediaMTX") }
        guard try await allows(attempt, settings) else {
            throw Problem.forbidden("the key is wrong, its show has ended, or the server is full")
        }
        return .noContent
    }

    private func allows(_ attempt: Attempt, _ settings: StreamSettings) async throws -> Bool {
        let path = attempt.path ?? ""
        switch (attempt.action, attempt.protocol) {
        case ("api", _), ("metrics", _):
            return attempt.user == settings.apiUser
                && Self.matches(attempt.password, settings.apiPassword)
        case ("publish", "rtsp"):
            // The server's own ffmpeg.
            return MediaMTX.stream(at: path, in: MediaMTX.convertedFolder) != nil
                && ["127.0.0.1", "::1"].contains(attempt.ip)
        case ("publish", "rtmp"):
            guard let name = MediaMTX.stream(at: path, in: MediaMTX.sourceFolder) else {
                return false
            }
            return try await platform.database.readLatest { db in
                guard let stream = try ShowStream.all(where: "t.name = \(name)", in: db).first,
                    Self.matches(attempt.query, "key=\(stream.secret)")
                else { return false }
                return try Self.hasRoom(for: stream, settings, in: db)
            }
        default:
            return false
        }
    }

    private static func matches(_ given: String?, _ secret: String) -> Bool {
        Crypto.equal(Array((given ?? "").utf8), Array(secret.utf8))
    }

    private static func hasRoom(
        for stream: ShowStream, _ settings: StreamSettings, in db: any Connection
    ) throws -> Bool {
        try StreamSlots(limit: settings.maxStreams, in: db).admits(
            stream, of: Show.get(stream.show, in: db))
    }

    /// Returns true if there may be more.
    func forgetKeys() async throws -> Bool {
        let ids = try await platform.database.readLatest {
            try $0.rows(
                """
                SELECT t.show_id FROM market_streams t LEFT JOIN market_shows s ON s.id = t.show_id
                WHERE s.id IS NULL OR s.state = 'ended' LIMIT 500
                """
            )
            .map { $0.integer("show_id") }
        }
        guard !ids.isEmpty else { return false }
        try await platform.database.write {
            try $0.execute("DELETE FROM market_streams WHERE show_id IN (\(list: ids))")
        }
        return true
    }
}
