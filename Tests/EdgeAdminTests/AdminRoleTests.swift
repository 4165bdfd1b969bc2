import DownpourClient
import Foundation
import Hummingbird
import RouteTestSupport
import Testing

@testable import Authentication
@testable import EdgeAdmin
@testable import NodeRuntime

@Suite("Accounts and roles of the admin API")
struct AdminRoleTests {
    private static let password = "正确的:long password"
    private static let hash = PasswordHash(hashing: password)!

    private static func accounts(_ options: inout NodeOptions) {
        let lines = AdminAccount.Role.allCases.map { "\($0.rawValue):\($0.rawValue):\(hash.text)" }
        let tea = "tea:campaigns:\(hash.text):merchant:7, merchant:tea-* # Two shops."
        options.adminAccounts = try? AdminAccount.parse((lines + [tea]).joined(separator: "\r\n"))
    }

    private func basic(_ client: RouteClient, _ name: String, _ password: String = password)
        -> RouteClient
    {
        client.with(
            "Authorization", "Basic " + Data("\(name):\(password)".utf8).base64EncodedString())
    }

    private func signIn(_ client: RouteClient, _ name: String) async throws -> RouteClient {
        client.with(
            token: try #require(
                try await basic(client, name).call("POST /v1/session")["token"]?.text))
    }

    @Test("each role reaches exactly its own changes, and no secret")
    func roles() async throws {
        try await InProcessNode.with(Self.accounts) { node in
            let anonymous = RouteClient(AdminServer.responder(node.runner))
            let changes = AdminServer.router(node.runner).routes.filter { $0.method != .get }
            for role in AdminAccount.Role.allCases where role != .operator {
                let client = try await signIn(anonymous, role.rawValue)
                var reached: [String] = []
                for route in changes where !route.path.description.contains("session") {
                    let path = route.path.components.map {
                        $0.description.contains("{") ? "1" : $0.description
                    }
                    let reply = try await client.send(
                        "\(route.method) /" + path.joined(separator: "/"), "{}")
                    if reply.status != 403 {
                        reached.append(AdminAction.name(ofRoute: route.path.description))
                    }
                }
                #expect(reached.sorted() == AdminCaller(roles: [role]).listedChanges, "\(role)")
                #expect(try await client.send("GET /v1/journal").status == 403)
                #expect(try await client.send("GET /v1/status").status == 200)
            }
            #expect(try await anonymous.send("GET /v1/status").status == 401)
        }
    }

    private func rain(from wallet: String) -> String {
        #"{"id":"r","amount":100,"count":1,"from":"\#(wallet)"}"#
    }

    @Test("a campaign manager funds a rain only from the wallets of the account")
    func funding() async throws {
        try await withAdmin(Self.accounts) { admin in
            let (tea, other) = (
                try await signIn(admin, "tea"), try await signIn(admin, "campaigns")
            )
            // 409 is the reply for an empty wallet.
            let statuses = [
                "merchant:7": 409, "merchant:tea-1": 409, "merchant:70": 403, "merchant:tea": 403,
                "merchant@east:7": 403, "platform:7": 403, "user:7": 403, "external:bank": 403,
            ]
            for (wallet, status) in statuses {
                let body = rain(from: wallet)
                #expect(try await tea.send("POST /v1/rains", body).status == status, "\(wallet)")
                #expect(try await other.send("POST /v1/rains", body).status == 403, "\(wallet)")
            }
        }
    }

    @Test("a campaign manager neither changes another shop's rain nor refunds its order")
    func otherShops() async throws {
        try await InProcessNode.with(Self.accounts) { node in
            let admin = RouteClient(AdminServer.responder(node.runner))
            let (tea, other) = (
                try await signIn(admin, "tea"), try await signIn(admin, "campaigns")
            )
            let root = try await signIn(admin, "operator")
            for wallet in ["merchant:7", "user:1"] {
                try await root.call(
                    "POST /v1/transfers",
                    #"{"from":"external:bank","to":"\#(wallet)","fen":900,"request":"\#(wallet)"}"#)
                while try await root.call("GET /v1/wallets/\(wallet)")["balance"]?.integer == 0 {}
            }
            try await tea.call("POST /v1/rains", rain(from: "merchant:7"))
            let changes = [
                "PATCH /v1/rains/r": #"{"limit":2}"#, "POST /v1/rains/r/pause": "{}",
                "POST /v1/rains/r/resume": "{}", "POST /v1/rains/r/close": "{}",
            ]
            for (line, body) in changes {
                let reply = try await other.with("Idempotency-Key", "a").send(line, body)
                #expect(reply.status == 403, "\(line)")
            }
            try await tea.call("POST /v1/rains/r/pause")

            try await other.call("POST /v1/stock", #"{"sku":"s","units":1,"price":100}"#)
            let edge = try DownpourClient(.init(nodes: [node.respAddress]))
            let reserved = try await edge.call(.stockReserve("s", user: "1"))
            await edge.close()
            let order = try #require(reserved.order)
            let (refund, body) = ("POST /v1/orders/\(order)/refund", #"{"request":"a","fen":50}"#)
            try await root.call(
                "POST /v1/orders/\(order)/pay", #"{"payment":"p","wallet":"merchant:7"}"#)
            #expect(try await other.send(refund, body).status == 403)
            #expect(try await tea.call(refund, body)["outcome"]?.text == "refunded")
        }
    }

    @Test("an account's line is read as it is printed")
    func line() throws {
        let typed =
            "lin:campaigns:\(Self.hash.text):merchant:7  Limit = 2000元\trefunds=platform:orders"
        let printed = try AdminAccount.parse(typed)[0].line
        #expect(printed.hasSuffix(":merchant:7 refunds=platform:orders limit=¥2,000.00"))
        #expect(try AdminAccount.parse(printed)[0].line == printed)
    }

    @Test("a session needs the password, cannot renew itself, and ends")
    func sessions() async throws {
        try await withAdmin(Self.accounts) { admin in
            #expect(
                try await basic(admin, "viewer", "wrong").send("POST /v1/session").status == 401)
            #expect(try await basic(admin, "nobody").send("POST /v1/session").status == 401)
            let client = try await signIn(admin, "viewer")
            #expect(try await client.send("POST /v1/session").status == 400)
            try await client.call("POST /v1/session/end")
            #expect(try await client.send("GET /v1/status").status == 401)
        }
    }

    @Test(
        "a bad line is named, and its secret is not",
        arguments: [
            "ada:viewer:secret", "ada:root:HASH", "ada::HASH", "admin:viewer:HASH",
            "bo:viewer:HASH", "a b:viewer:HASH", "ada:campaigns:HASH:user:*",
            "ada:campaigns:HASH:*", "ada:campaigns:HASH:merchant:*-tea",
            "ada:campaigns:HASH:secret",
            "ada:campaigns:HASH:merchant:7 merchant:8", "ada:campaigns,finance:HASH:merchant:7",
            "ada:campaigns:HASH:merchant:7cy:finance:HASH", "ada:campaigns:HASH:merchant:7limit=5",
            "ada:finance:HASH limit=5cy:finance:HASH", "ada:finance:HASH limit=",
            "ada:finance:HASH limit=1.5", "ada:finance:HASH limit=1 limit=none",
            "ada:finance:HASH refunds=merchant:7",
        ])
    func badLines(line: String) {
        let text = "# Staff\nbo:viewer:HASH\n\(line)".replacing("HASH", with: Self.hash.text)
        let error = #expect(throws: AdminAccount.Invalid.self) { try AdminAccount.parse(text) }
        #expect(error?.description.hasPrefix("line 3: ") == true)
        #expect(error?.description.contains(/secret|scrypt/) == false)
    }
}
