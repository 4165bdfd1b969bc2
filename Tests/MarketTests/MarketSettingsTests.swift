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

    @Test("a variable that no service reads is found")
    func unknown() {
        let names = ["CARS", "EDGE_PASSWORD_FILE", "PORT_7700_TCP", "SERVICE_HOST", "CARZ"]
        let environment = Dictionary(uniqueKeysWithValues: names.map { (Settings.prefix + $0, "") })
        #expect(Settings(environment: environment).unknown == ["DOWNPOUR_MARKET_CARZ"])
    }

    @Test("each choice is safe unless it is turned off", arguments: [true, false])
    func choices(isDefault: Bool) async throws {
        let off = [
            "VERIFIED_EMAIL": "false", "VERIFIED_SHOWS": "false", "REVIEW_GOODS": "false",
            "OPERATOR_LIMITS": "false", "COUPON_CAP": "false", "UNPAID_PER_DAY": "0",
        ]
        try await TestMarket.with(isDefault ? [:] : off) { market in
            let (platform, rules) = (market.platform, try OrderRules(market.platform))
            let found = [
                platform.needsVerifiedEmail, platform.showTag != nil, platform.reviewsGoods,
                platform.operatorLimits.dailyFen != nil, rules.capsCoupons, rules.unpaidPerDay > 0,
            ]
            #expect(found == Array(repeating: isDefault, count: off.count))
        }
    }
}
