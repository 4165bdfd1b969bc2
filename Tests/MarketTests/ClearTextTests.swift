import HTTPCalls
import Logging
import Testing

@testable import Market

/// None of these connects when it is made.
@Suite("The market's servers on other machines")
struct ClearTextTests {
    private func isRejected(_ make: () throws -> Any) -> Bool {
        do { _ = try make() } catch { return "\(error)".contains("another machine in clear") }
        return false
    }

    private func settings(_ values: [String: String]) -> Settings {
        let pairs = values.map { (Settings.prefix + $0.key, $0.value) }
        return Settings(environment: Dictionary(uniqueKeysWithValues: pairs))
    }

    @Test(
        "are called without the tls=off of their URLs",
        arguments: [
            ("http://a.invalid/b?tls=off", "http://a.invalid/b"),
            ("http://a.invalid?tls=off&c=%20&d", "http://a.invalid?c=%20&d"),
            ("http://[::1]:80/b?c", "http://[::1]:80/b?c"),
            ("https://a.invalid", "https://a.invalid"), ("file:photos", "file:photos"),
        ])
    func calledURL(given: String, called: String) throws {
        #expect(try ClearText.checked(given) == called)
    }

    @Test(
        "are not called in clear by mistake",
        arguments: [
            "http://a.invalid", "HTTP://a.invalid", "http://localhost@a.invalid",
            "http://127.0.0.1.invalid", "http://a.invalid/tls=off", "http://a.invalid?mtls=off",
        ])
    func rejectedURL(url: String) {
        #expect(throws: ClearText.Problem.self) { try ClearText.checked(url) }
    }

    @Test("include the SMS service, the streaming server and the nodes")
    func everyServer() {
        let url = "http://a.invalid"
        #expect(isRejected { try SMSWebhook(settings(["SMS_URL": url])) as Any })
        #expect(isRejected { try StreamSettings(settings(["STREAM_API_URL": url])) as Any })
        #expect(isRejected { try WeChat.scriptURL(settings(["WECHAT_URL": url])) })
        let nodes = settings(["EDGE": "127.0.0.1:1,a.invalid:7601"])
        #expect(isRejected { try Platform.edge(nodes, timeout: .seconds(1)) })
    }

    @Test("need TLS, unless their URLs say otherwise")
    func needsTLS() {
        func comments(_ url: String) -> Bool { isRejected { try Mongo(url, setting: "URL") } }
        #expect(comments("mongodb://u:p@localhost:1,db.invalid/market"))
        #expect(!comments("mongodb://db.invalid/market?tls=false"))
        #expect(isRejected { try RedisCache("redis://cache.invalid", log: Logger(label: "test")) })
    }
}
