import DownpourClient
import Foundation
import RouteTestSupport
import Testing

@testable import Market

/// These run as the demo, which replies with each code and takes a nickname for WeChat's code.
@Suite("Phone numbers and WeChat")
struct IdentityTests {
    private static let phone = "13800138000"

    private struct Shop {
        let market: TestMarket
        var guest: RouteClient { market.guest }

        static func with(_ settings: [String: String] = [:], _ body: (Shop) async throws -> Void)
            async throws
        {
            let own = ["BEHIND_PROXY": "true", "SIGN_IN_RATE": "1000"]
            try await TestMarket.with(own.merging(settings) { $1 }, isDemo: true) {
                try await body(Shop(market: $0))
            }
        }

        func unverified(_ name: String) async throws -> TestMarket.User {
            try await market.user(name, isVerified: false)
        }

        func skip(minutes: Int64) throws {
            try market.setClock(toMs: market.platform.clock.nowMs + minutes * 60_000)
        }

        func ask(_ phone: String, from address: String = "192.0.2.1") async throws
            -> RouteClient.Reply
        {
            try await guest.with("X-Forwarded-For", address).send(
                "POST /v1/phone-codes", #"{"phone":"\#(phone)"}"#)
        }

        func enter(_ code: JSON?, _ phone: String) async throws -> RouteClient.Reply {
            try await guest.send(
                "POST /v1/sessions/phone", #"{"phone":"\#(phone)","code":"\#(code?.text ?? "x")"}"#)
        }

        func signIn(phone: String) async throws -> Session {
            try skip(minutes: 1)
            return try await session(enter(ask(phone)["code"], phone).json)
        }

        func signIn(weChat name: String) async throws -> Session {
            try await session(guest.call("POST /v1/sessions/wechat", #"{"code":"\#(name)"}"#))
        }

        func session(_ grant: JSON) throws -> Session {
            Session(
                id: try TestShop.id(grant["account"]),
                api: guest.with(token: try #require(grant["accessToken"]?.text)),
                proof: #""confirmation":"\#(grant["confirmation"]?.text ?? "none")""#)
        }

        func link(_ phone: String, to api: RouteClient, _ proof: String) async throws
            -> RouteClient.Reply
        {
            try skip(minutes: 1)
            let code = try await api.call("POST /v1/me/codes", #"{"phone":"\#(phone)"}"#)["code"]
            return try await api.send(
                "PUT /v1/me/phone",
                #"{"phone":"\#(phone)","code":"\#(code?.text ?? "")",\#(proof)}"#)
        }

        /// Whether the edge and the market admit the holder of this grant to a show.
        func admits(_ grant: JSON) async throws -> Bool {
            let platform = market.platform
            let token = try #require(grant["accessToken"]?.text)
            let claims = try platform.tokens.verify(token[...])
            let account = try await platform.database.write {
                try Account.locked(claims.account, in: $0)
            }
            let hasTag = claims.tags?.contains(Account.verifiedTag) ?? false
            let mayBuy = (try? account.expectVerified(forShow: true, on: platform)) != nil
            #expect(hasTag == mayBuy)
            return hasTag
        }

        func signIn(mailbox name: String) async throws -> JSON {
            try await guest.call(
                "POST /v1/sessions", #"{"email":"\#(name)@example.com","password":"correct horse"}"#
            )
        }

        func verify(_ code: JSON?) async throws -> RouteClient.Reply {
            try await guest.send(
                "POST /v1/verifications", #"{"code":"\u200B\#(code?.text ?? "") "}"#)
        }

        func reset(_ id: Int64) async throws {
            let nowMs = market.platform.clock.nowMs
            let code = try await market.platform.database.write {
                try MailedCode.reset.issue(for: id, nowMs: nowMs, in: $0)
            }
            try await guest.call(
                "POST /v1/password-resets/completion",
                #"{"code":"\#(code)","newPassword":"battery staple"}"#)
        }
    }

    private struct Session {
        let id: Int64
        let api: RouteClient
        /// A member of a JSON object.
        let proof: String
    }

    @Test(
        "every spelling of a number is one number",
        arguments: [
            ("138 0013 8000", "+8613800138000"), ("+86 138-0013-8000", "+8613800138000"),
            ("008613800138000", "+8613800138000"), ("8613800138000", "+8613800138000"),
            ("１３８００１３８０００", "+8613800138000"), ("+852 9123 4567", "+85291234567"),
            ("\u{202D}138 0013 8000\u{202C}", "+8613800138000"),
            ("\u{200E}+86\u{A0}138\u{2011}0013\u{2011}8000\u{FEFF}", "+8613800138000"),
            ("\u{200B}", nil),
            ("1380013800", nil), ("+86013800138000", nil), ("12345678901", nil), ("+", nil),
            ("+0123456789", nil), ("1380013800x", nil), ("+1234567890123456", nil), ("-", nil),
        ] as [(String, String?)])
    func numbers(_ typed: String, _ number: String?) {
        #expect((try? Field(name: "phone", value: .text(typed)).phone()) == number)
    }

    @Test("a code works once, for five minutes and five attempts, and always reaches one account")
    func codes() async throws {
        try await Shop.with { shop in
            let code = try await shop.ask(Self.phone)["code"]
            #expect(try await shop.enter(code, "13900139000").problem == "wrong-code")
            let account = try await shop.enter(code, Self.phone)["account"]
            #expect(account?["phone"] == .text("+86138****8000") && account?["email"] == .text(""))
            #expect(account?["verified"] == .bool(true))
            #expect(try await shop.enter(code, Self.phone).problem == "wrong-code")

            try shop.skip(minutes: 1)
            let guessed = try await shop.ask(Self.phone)["code"]
            for _ in 0..<5 { #expect(try await shop.enter(nil, Self.phone).status == 409) }
            #expect(try await shop.enter(guessed, Self.phone).problem == "wrong-code")

            try shop.skip(minutes: 1)
            let late = try await shop.ask(Self.phone)["code"]
            try shop.skip(minutes: 5)
            #expect(try await shop.enter(late, Self.phone).problem == "wrong-code")
            #expect(try await shop.signIn(phone: "+86" + Self.phone).id == TestShop.id(account))
        }
    }

    @Test("asking again leaves the first code valid, and gives it no further attempts")
    func secondCode() async throws {
        try await Shop.with { shop in
            for guesses in [4, 5] {
                try shop.skip(minutes: 6)
                let first = try #require(await shop.ask(Self.phone)["code"]?.text)
                try shop.skip(minutes: 2)
                let second = try await shop.ask(Self.phone)["code"]
                for _ in 0..<guesses {
                    #expect(try await shop.enter(nil, Self.phone).status == 409)
                }
                let pasted = try await shop.enter(.text("\u{202D}\(first)\u{202C}"), Self.phone)
                #expect(pasted.status == (guesses == 4 ? 201 : 409))
                #expect(try await shop.enter(second, Self.phone).problem == "wrong-code")
            }

            let ann = try await shop.unverified("ann").api
            let first = try await ann.call("POST /v1/me/verification")["code"]
            let second = try await ann.call("POST /v1/me/verification")["code"]
            #expect(try await shop.verify(first).status == 204)
            #expect(try await shop.verify(second).problem == "wrong-code")
        }
    }

    @Test(
        "an identity admits one account to shows, unless they are open to all",
        arguments: [false, true])
    func oneShare(admitsSecond: Bool) async throws {
        try await Shop.with(["VERIFIED_SHOWS": "\(!admitsSecond)"]) { shop in
            let password = #""password":"correct horse""#
            let link = #"{"code":"wang",\#(password)}"#
            let (bo, cy) = try await (shop.unverified("bo").api, shop.unverified("cy").api)
            #expect(try await shop.admits(bo.call("PUT /v1/me/wechat", link)))
            try await bo.call("POST /v1/me/wechat/removal", "{\(password)}")
            #expect(try await shop.admits(cy.call("PUT /v1/me/wechat", link)) == admitsSecond)

            for (name, isAdmitted) in [("ann+1", true), ("ann+2", admitsSecond)] {
                let ann = try await shop.unverified(name).api
                _ = try await shop.verify(ann.call("POST /v1/me/verification")["code"])
                let isMarked = try await ann.call("GET /v1/me")["duplicate"] == .bool(true)
                #expect(isMarked != isAdmitted)
                #expect(try await shop.admits(shop.signIn(mailbox: name)) == isAdmitted)
            }

            let deleted = try await shop.signIn(weChat: "li")
            try await deleted.api.call("POST /v1/me/deletion", "{\(deleted.proof)}")
            let again = try await shop.guest.call("POST /v1/sessions/wechat", #"{"code":"li"}"#)
            #expect(try await shop.admits(again) == admitsSecond)

            // A claim that is not renewed passes to the next account.
            try shop.skip(minutes: 49 * 60)
            #expect(try await shop.admits(shop.signIn(mailbox: "cy")))
            #expect(try await shop.admits(shop.signIn(mailbox: "ann+2")))
            #expect(try await shop.admits(shop.signIn(mailbox: "ann+1")) == admitsSecond)
        }
    }

    @Test("codes are limited for each number, each address and the whole shop")
    func limits() async throws {
        let settings = ["SMS_PER_NUMBER": "2", "SMS_PER_ADDRESS": "2", "SMS_PER_DAY": "5"]
        try await Shop.with(settings) { shop in
            #expect(try await shop.ask("+85291234567").problem == "no-sms")
            #expect(try await shop.ask(Self.phone).status == 201)
            #expect(try await shop.ask(Self.phone, from: "192.0.2.2").status == 429)
            try shop.skip(minutes: 1)
            #expect(try await shop.ask(Self.phone, from: "192.0.2.2").status == 201)
            try shop.skip(minutes: 1)
            #expect(try await shop.ask(Self.phone, from: "192.0.2.3").status == 429)

            #expect(try await shop.ask("13900000001", from: "2001:db8::1").status == 201)
            #expect(try await shop.ask("13900000002", from: "2001:db8::2").status == 201)
            #expect(try await shop.ask("13900000003", from: "2001:db8::3").status == 429)
            #expect(try await shop.ask("13900000003", from: "2001:db8:1::3").status == 201)

            #expect(try await shop.ask("13900000004", from: "192.0.2.4").status == 503)
            try shop.skip(minutes: 24 * 60)
            #expect(try await shop.ask(Self.phone).status == 201)
        }
    }

    @Test("a token alone links nothing, and a link takes nothing from another account")
    func linking() async throws {
        try await Shop.with { shop in
            let ann = try await shop.unverified("ann")
            let bo = try await shop.signIn(weChat: "bo")
            let password = #""password":"correct horse""#
            #expect(try await ann.api.send("PUT /v1/me/wechat", #"{"code":"eve"}"#).status == 400)
            #expect(
                try await bo.api.send("PUT /v1/me/wechat", #"{"code":"eve"}"#).problem
                    == "unconfirmed")
            #expect(try await shop.link(Self.phone, to: ann.api, bo.proof).problem == "unconfirmed")
            #expect(
                try await ann.api.send("PUT /v1/me/wechat", #"{"code":"bo",\#(password)}"#).problem
                    == "identity-taken")

            // A code for signing in is not one for linking.
            try shop.skip(minutes: 1)
            let code = try #require(await shop.ask("13900139000")["code"]?.text)
            let body = #"{"phone":"13900139000","code":"\#(code)",\#(password)}"#
            #expect(try await ann.api.send("PUT /v1/me/phone", body).problem == "wrong-code")

            #expect(try await shop.link(Self.phone, to: ann.api, password).status == 200)
            #expect(
                try await shop.link(Self.phone, to: bo.api, bo.proof).problem == "identity-taken")
            #expect(try await shop.signIn(phone: Self.phone).id == ann.id)
            #expect(try await shop.signIn(weChat: "bo").id == bo.id)
        }
    }

    @Test("the last way to sign in stays, and losing one ends the account's other tokens")
    func unlinking() async throws {
        try await Shop.with { shop in
            let bo = try await shop.signIn(weChat: "bo")
            let removal = "POST /v1/me/wechat/removal"
            #expect(try await bo.api.send(removal, "{\(bo.proof)}").problem == "last-identity")
            #expect(try await shop.link(Self.phone, to: bo.api, bo.proof).status == 200)
            let next = try await shop.session(bo.api.call(removal, "{\(bo.proof)}"))
            #expect(try await bo.api.send("GET /v1/me").status == 401)
            #expect(try await next.api.call("GET /v1/me")["wechat"] == .bool(false))
            #expect(
                try await next.api.send("POST /v1/me/deletion", "{\(bo.proof)}").problem
                    == "unconfirmed")
            #expect(try await shop.signIn(weChat: "bo").id != bo.id)
        }
    }

    @Test("a reset of the password unlinks all but the identity that made the account")
    func reset() async throws {
        try await Shop.with { shop in
            let bo = try await shop.signIn(weChat: "bo")
            let email = #""email":"bo@example.com""#
            let code = try await bo.api.call("POST /v1/me/codes", "{\(email)}")["code"]?.text ?? ""
            try await bo.api.call(
                "PUT /v1/me/email",
                #"{\#(email),"code":"\#(code)","newPassword":"correct horse",\#(bo.proof)}"#)
            #expect(try await shop.link(Self.phone, to: bo.api, bo.proof).status == 200)
            try await shop.reset(bo.id)
            let account = try await shop.guest.call(
                "POST /v1/sessions", #"{\#(email),"password":"battery staple"}"#)["account"]
            #expect(account?["id"] == .integer(bo.id))
            #expect(account?["phone"] == nil && account?["wechat"] == .bool(true))
        }
    }

    @Test("an account without a password confirms its deletion, which erases its identities")
    func deletion() async throws {
        try await Shop.with { shop in
            let bo = try await shop.signIn(phone: Self.phone)
            try await bo.api.call("PUT /v1/me/wechat", #"{"code":"bo",\#(bo.proof)}"#)
            try shop.skip(minutes: 5)
            let (delete, confirm) = ("POST /v1/me/deletion", "POST /v1/me/confirmations")
            for body in ["{}", "{\(bo.proof)}", #"{"password":"x"}"#] {
                #expect(try await bo.api.send(delete, body).problem == "unconfirmed")
            }
            #expect(try await bo.api.send(confirm, #"{"password":"x"}"#).status == 403)
            #expect(
                try await bo.api.send(confirm, #"{"wechatCode":"eve"}"#).problem == "other-wechat")
            #expect(try await bo.api.send(confirm, #"{"wechatCode":"bo"}"#).status == 201)
            let code = try #require(await bo.api.call("POST /v1/me/codes", "{}")["code"]?.text)
            let proof = try await bo.api.call(confirm, #"{"code":"\#(code)"}"#)["confirmation"]
            try await bo.api.call(delete, #"{"confirmation":"\#(proof?.text ?? "")"}"#)
            let left = try await shop.market.platform.database.readLatest {
                try $0.integer(
                    "SELECT COUNT(login_phone) + COUNT(wechat_openid) FROM market_accounts")
            }
            #expect(left == 0)

            // One identity makes three accounts a day, so it cannot win in a show again and again.
            for _ in 0..<2 {
                let again = try await shop.signIn(weChat: "bo")
                #expect(again.id != bo.id)
                try await again.api.call(delete, "{\(again.proof)}")
            }
            #expect(
                try await shop.guest.send("POST /v1/sessions/wechat", #"{"code":"bo"}"#).status
                    == 429)
        }
    }

    @Test("a shop without them says so")
    func absent() async throws {
        try await TestMarket.with { market in
            let methods = try await market.guest.call("GET /v1/sign-in-methods")
            #expect(methods["phone"] == .bool(false) && methods["wechat"] == nil)
            let guest = market.guest
            #expect(
                try await guest.send("POST /v1/phone-codes", #"{"phone":"13800138000"}"#).problem
                    == "no-sms")
            #expect(
                try await guest.send("POST /v1/sessions/wechat", #"{"code":"x"}"#).problem
                    == "no-wechat")
        }
    }
}
