import Foundation

/// Where the shop's MediaMTX is, for the market, for hosts and for viewers.
struct StreamSettings: Sendable {
    /// What the storefront puts before a stream's name.
    struct Playback: Sendable, Encodable {
        let hlsURL: String
        let webrtcURL: String?
    }

    /// With the user and the password.
    let apiURL: String
    let apiUser: String
    let apiPassword: String
    let publishURL: String
    let playback: Playback
    /// The origin that pages call for WebRTC, as a source of the Content-Security-Policy.
    let webrtcSource: String?
    let maxStreams: Int64

    /// Nil if the shop has no such server.
    init?(_ settings: Settings) throws(SettingError) {
        let web = ["https", "http"]
        let api = try Self.url("STREAM_API_URL", schemes: web, in: settings)
        let publish = try Self.url("STREAM_PUBLISH_URL", schemes: ["rtmps", "rtmp"], in: settings)
        let hls = try Self.url("STREAM_HLS_URL", schemes: web, in: settings)
        let webrtc = try Self.url("STREAM_WEBRTC_URL", schemes: web, in: settings)
        maxStreams = try settings.integer("MAX_STREAMS", default: 8, in: 1...400)
        if api == nil, publish == nil, hls == nil, webrtc == nil { return nil }
        guard let api, let publish, let hls else {
            let missing = api == nil ? "API" : publish == nil ? "PUBLISH" : "HLS"
            throw SettingError("STREAM_\(missing)_URL", "is needed with the other STREAM_ settings")
        }
        guard let user = api.user, let password = api.password, password.utf8.count >= 16 else {
            throw SettingError(
                "STREAM_API_URL",
                "needs a user and a password of at least 16 characters: http://market:PASSWORD@HOST:9997?tls=off"
            )
        }
        (apiURL, apiUser, apiPassword) = (Self.base(api), user, password)
        publishURL = Self.base(publish) + "/" + MediaMTX.sourceFolder
        playback = Playback(
            hlsURL: Self.base(hls) + "/" + MediaMTX.sourceFolder,
            webrtcURL: webrtc.map { Self.base($0) + "/" + MediaMTX.convertedFolder })
        webrtcSource = webrtc.map { url in
            let host = url.encodedHost ?? ""
            // A policy cannot name an IPv6 address.
            return "\(url.scheme ?? "")://\(host.contains(":") ? "*" : host)"
                + (url.port.map { ":\($0)" } ?? "")
        }
    }

    private static func url(
        _ name: String, schemes: [String], in settings: Settings
    ) throws(SettingError) -> URLComponents? {
        let isCalled = name == "STREAM_API_URL"
        guard let text = try isCalled ? settings.serverURL(name) : settings.text(name) else {
            return nil
        }
        guard let url = URLComponents(string: text), schemes.contains(url.scheme ?? ""),
            let host = url.encodedHost, !host.isEmpty, url.query == nil, url.fragment == nil,
            (1...65_535).contains(url.port ?? 1),
            host.allSatisfy({ $0.isLetter || $0.isNumber || ".-_:[]".contains($0) })
        else { throw SettingError(name, "must be a URL like \(schemes[0])://stream.example.com") }
        guard url.user == nil || isCalled else {
            throw SettingError(name, "is shown to users, so it must have no user or password")
        }
        return url
    }

    private static func base(_ url: URLComponents) -> String {
        var text = url.string ?? ""
        while text.hasSuffix("/") { text.removeLast() }
        return text
    }
}
