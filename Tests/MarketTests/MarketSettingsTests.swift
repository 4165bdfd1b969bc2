import Strictness
import Testing

@testable import Market

@Suite("The market's settings")
struct MarketSettingsTests {
    @Test(
        "a placeholder is found, also inside a URL",
        arguments: [
            ("DOWNPOUR_ADMIN_ERASE_TOKEN", "replace-me", true),
            ("DOWNPOUR_TOKEN_KEY", "please-CHANGEME-at-once", true),
            ("DOWNPOUR_MARKET_WECHAT_SECRET", "${SECRET}", true),
            ("DOWNPOUR_MARKET_SMTP_URL", "smtps://shop:replace-me@example.com", true),
            ("DOWNPOUR_MARKET_PUBLIC_URL", "https://exchange-me.example.com", false),
            ("DOWNPOUR_MARKET_MAIL_FROM", "Shop <shop@example.com>", false),
        ])
    func placeholders(name: String, value: String, isFound: Bool) {
        #expect(Settings(environment: [name: value]).placeholders == (isFound ? [name] : []))
    }

    @Test("the market's strict level overrides the shared one")
    func levels() throws {
        func rules(_ shared: String, own: String = "") throws -> Set<StrictRule> {
            let rules = try Rules(
                Settings(environment: [
                    "DOWNPOUR_STRICT": shared, "DOWNPOUR_MARKET_STRICT": own,
                ]))
            return Set(StrictRule.all(in: .shop).filter(rules.has))
        }
        let all = Set(StrictRule.all(in: .shop))
        #expect(try rules("0.7") == all)
        #expect(try rules("0.6") == rules("0.5"))
        #expect(try rules("0.5").subtracting(rules("0.4")) == [.giftShares])
        #expect(try rules("false", own: "0.7") == all)
        #expect(
            try rules("0.4", own: "true").intersection([.oneShare, .couponCap]) == [.couponCap])
        #expect(try rules("").isEmpty)
        #expect(throws: SettingError.self) { try rules("0.9") }
    }
}
