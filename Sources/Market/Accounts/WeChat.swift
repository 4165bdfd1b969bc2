import DownpourClient
import Foundation
import Synchronization

/// The shop's service account (服务号) at WeChat: its web authorisation, and the JS-SDK's signatures.
final class WeChat: Sendable {
    /// Fetches a URL, or posts a body to it.
    typealias Transport = @Sendable (_ url: String, _ body: Data?) async throws -> Curl.Reply

    /// What the page needs. None of it is secret.
    struct Page: Encodable {
        let appId: String
        let authorizeURL: String
        let scriptURL: String
        /// The payment provider that has the same app id, and so knows the same openids.
        let provider: String?
    }

    /// A user who has authorised the shop. The token only reads the profile, and is not kept.
    struct Visitor {
        let openID: String
        fileprivate let token: String

        var identity: Identity { Identity(kind: .wechat, value: openID) }
    }

    /// The arguments of `wx.config`.
    struct Signature: Encodable {
        let appId: String
        let timestamp: Int64
        let nonceStr: String
        let signature: String
    }

    private static let name = "WeChat"
    /// The code is invalid, used, missing or expired.
    private static let codeErrors: Set<Int64> = [40029, 40163, 41008, 42003]

    let page: Page
    private let secret: String
    private let api: String
    private let transport: Transport
    private let ticket = Mutex<(text: String, untilMs: Int64)>(("", 0))

    init(_ page: Page, secret: String, api: String, transport: @escaping Transport) {
        (self.page, self.secret, self.api, self.transport) = (page, secret, api, transport)
    }

    /// - Returns: nil if the shop has no service account.
    static func configured(in settings: Settings) throws -> WeChat? {
        guard let app = try settings.text("WECHAT_APP_ID") else { return nil }
        guard let secret = try settings.text("WECHAT_SECRET") else {
            throw SettingError("WECHAT_SECRET", "is not set; give the service account's AppSecret")
        }
        let providers = try Payments.providers(in: settings)
        let provider =
            try settings.text("WECHAT_PAY_PROVIDER") ?? providers.first { $0 == "wechat" }
        guard provider.map(providers.contains) ?? true else {
            throw SettingError("WECHAT_PAY_PROVIDER", "must be one of the PAYMENT_PROVIDERS")
        }
        let curl = Curl(name, connections: 16)
        return WeChat(
            Page(
                appId: app,
                authorizeURL: try origin("open.weixin.qq.com", settings)
                    + "/connect/oauth2/authorize",
                scriptURL: try scriptURL(settings), provider: provider),
            secret: secret, api: try origin("api.weixin.qq.com", settings)
        ) { url, body in try await curl.http(body == nil ? "GET" : "POST", url, body: body) }
    }

    static func scriptURL(_ settings: Settings) throws -> String {
        try origin("res.wx.qq.com", settings) + "/open/js/jweixin-1.6.0.js"
    }

    /// `WECHAT_URL` puts one stand-in in the place of all of WeChat's hosts.
    private static func origin(_ host: String, _ settings: Settings) throws -> String {
        guard let url = try settings.serverURL("WECHAT_URL") else { return "https://" + host }
        guard url.wholeMatch(of: /https?:\/\/[A-Za-z0-9.\-]+(:[0-9]+)?/) != nil else {
            throw SettingError("WECHAT_URL", "must be like http://127.0.0.1:8080, without a path")
        }
        return url
    }

    /// Exchanges the code with which WeChat sent the browser back. A code works once.
    func visitor(_ field: Field) async throws -> Visitor {
        let reply = try await call(
            "/sns/oauth2/access_token",
            [
                "appid": page.appId, "secret": secret, "code": try field.text(1...512),
                "grant_type": "authorization_code",
            ])
        if Self.codeErrors.contains(reply["errcode"]?.integer ?? 0) {
            throw Problem.conflict(
                "wechat-code", "\(field.name) is used or expired; authorise in WeChat again",
                field: field.name)
        }
        let openID = try Self.text("openid", in: reply)
        // In a snapshot page, WeChat makes up a user who can never sign in again.
        guard reply["is_snapshotuser"]?.integer != 1 else {
            throw Problem.conflict(
                "wechat-snapshot", "WeChat shows only a preview; choose the full service in it")
        }
        guard openID.utf8.count <= 64 else { throw Unavailable(Self.name, "an openid is too long") }
        return Visitor(openID: openID, token: try Self.text("access_token", in: reply))
    }

    /// Nil unless the user has agreed to share it. A sign-in does not depend on it.
    func nickname(of visitor: Visitor) async -> String? {
        let query: KeyValuePairs = [
            "access_token": visitor.token, "openid": visitor.openID, "lang": "zh_CN",
        ]
        return try? await call("/sns/userinfo", query)["nickname"]?.text
    }

    /// - Parameter url: the page's address, without its fragment.
    func signature(of url: String) async throws -> Signature {
        let nonce = String(Crypto.digest(Crypto.base64URL(Crypto.randomBytes(16))).prefix(16))
        let seconds = MarketClock.systemMs / 1_000
        let ticket = try await currentTicket()
        return Signature(
            appId: page.appId, timestamp: seconds, nonceStr: nonce,
            signature: Crypto.sha1(
                "jsapi_ticket=\(ticket)&noncestr=\(nonce)&timestamp=\(seconds)&url=\(url)"))
    }

    /// Asking for the stable token does not end those of other copies, as `/cgi-bin/token` would.
    private func currentTicket() async throws -> String {
        let (known, nowMs) = (ticket.withLock { $0 }, MarketClock.systemMs)
        if known.untilMs > nowMs { return known.text }
        let body = try JSONEncoder().encode([
            "grant_type": "client_credential", "appid": page.appId, "secret": secret,
        ])
        let grant = try await call("/cgi-bin/stable_token", [:], body: body)
        let token = try Self.text("access_token", in: grant)
        let reply = try await call(
            "/cgi-bin/ticket/getticket", ["access_token": token, "type": "jsapi"])
        let text = try Self.text("ticket", in: reply)
        // A ticket may end with the token that fetched it.
        let seconds = [grant, reply].map { min(max($0["expires_in"]?.integer ?? 0, 0), 7_200) }
        ticket.withLock { $0 = (text, nowMs + (min(seconds[0], seconds[1]) - 60) * 1_000) }
        return text
    }

    /// WeChat reports its errors with status 200, in `errcode`.
    private func call(_ path: String, _ query: KeyValuePairs<String, String>, body: Data? = nil)
        async throws -> JSON
    {
        let plain = CharacterSet(charactersIn: "a"..."z").union(.init(charactersIn: "A"..."Z"))
            .union(.init(charactersIn: "0123456789-._"))
        let pairs = query.map {
            "\($0.key)=\($0.value.addingPercentEncoding(withAllowedCharacters: plain) ?? "")"
        }
        let reply = try await transport(
            api + path + (pairs.isEmpty ? "" : "?" + pairs.joined(separator: "&")), body)
        guard reply.status == 200, let json = try? JSONDecoder().decode(JSON.self, from: reply.body)
        else { throw Unavailable(Self.name, "status \(reply.status) without a result for \(path)") }
        return json
    }

    private static func text(_ key: String, in reply: JSON) throws -> String {
        guard let text = reply[key]?.text, !text.isEmpty else {
            let words = (reply["errmsg"]?.text ?? "no \(key)").prefix(200).debugDescription
            throw Unavailable(name, "error \(reply["errcode"]?.integer ?? 0): \(words)")
        }
        return text
    }
}
