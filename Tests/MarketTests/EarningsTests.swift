import DownpourClient
import Foundation
import RouteTestSupport
import Testing

@testable import Market

@Suite("What sellers and hosts can withdraw", .serialized)
struct EarningsTests {
    private static let share = TestMarket.deposit / 10 * 9

    @Test("a sale cannot be withdrawn while it can be disputed, so its refund needs no reserve")
    func settlement() async throws {
        try await TestShop.with { shop in
            let (kept, refunded) = try await (shop.paidOrder(), shop.paidOrder())
            for order in [kept, refunded] {
                try await shop.buyer.api.call("POST \(order)/completion")
            }
            try await shop.expect("merchant:\(shop.seller.id)", toHave: 2 * Self.share)
            try await shop.skip(toDay: 29)
            #expect(try await shop.withdraw(1, "sales").problem == "settling")
            try await shop.buyer.api.call("PUT \(refunded)/dispute", #"{"reason":"泡水车"}"#)
            try await shop.staff.call(
                "POST \(refunded)/dispute/decision",
                #"{"refund":\#(TestMarket.deposit / 2),"verdict":"属实"}"#)
            try await shop.expect("user:\(shop.buyer.id)", toHave: TestMarket.deposit / 2)
            let left = Self.share / 2 * 3
            try await waitUntil("the refund has ended") { try await shop.earnings("withheld") == 0 }
            #expect(try await shop.earnings("settling") == left)
            try await shop.skip(toDay: 30)
            #expect(try await shop.withdraw(left + 1, "sales").problem == "not-earned")
            #expect(try await shop.withdraw(left - 1, "sales").status == 201)
            #expect(try await shop.withdraw(1, "sales").status == 201)
        }
    }

    @Test("withdrawals at the same time do not reach into money that is not settled")
    func race() async throws {
        try await TestShop.with { shop in
            try await shop.buyer.api.call("POST \(shop.paidOrder())/completion")
            try await shop.skip(toDay: 30)
            try await shop.buyer.api.call("POST \(shop.paidOrder())/completion")
            try await shop.expect("merchant:\(shop.seller.id)", toHave: 2 * Self.share)
            async let first = shop.withdraw(Self.share, "sales")
            async let second = shop.withdraw(Self.share, "sales")
            let statuses = try await [first.status, second.status]
            #expect(statuses.sorted() == [201, 409])
        }
    }

    @Test("a debt is netted against later earnings, and two withdrawals repay it once")
    func debt() async throws {
        try await TestShop.with(["SETTLEMENT_DAYS": "0"]) { shop in
            let wallet = "merchant:\(shop.seller.id)"
            let debtWallet = try await shop.makeDebt(90, of: wallet)
            try await shop.buyer.api.call("POST \(shop.paidOrder())/completion")
            try await shop.expect(wallet, toHave: Self.share)
            let shown = try await shop.seller.api.call("GET /v1/me/earnings")
            #expect(shown["debt"] == .integer(90))
            #expect(shown["withdrawable"]?["sales"] == .integer(Self.share - 90))
            async let first = shop.withdraw(1_000, "sales")
            async let second = shop.withdraw(1_000, "sales")
            let statuses = try await [first.status, second.status]
            #expect(statuses == [201, 201])
            try await shop.expect(debtWallet, toHave: 0)
            try await shop.expect(wallet, toHave: Self.share - 2_090)

            // The seller's own wallet is empty, so its debt is withheld from the sales.
            _ = try await shop.makeDebt(10, of: "user:\(shop.seller.id)")
            #expect(try await shop.withdraw(Self.share - 2_099, "sales").problem == "withheld")
            #expect(try await shop.withdraw(Self.share - 2_100, "sales").status == 201)
        }
    }

    @Test("a host withdraws settled gifts, but no red packet, own gift or reversed gift")
    func gifts() async throws {
        try await TestShop.with { shop in
            let edge = shop.market.platform.edge
            let (host, viewer) = (String(shop.seller.id), String(shop.buyer.id))
            try await shop.seller.api.call("PUT /v1/me/host", #"{"introduction":"Tea"}"#)
            try await shop.staff.call("POST /v1/hosts/\(host)/approval")
            try await edge.call(.rainCreate("packet", fen: 5_000, count: 1, from: "user:\(viewer)"))
            _ = try await edge.call(.rainGrab("packet", user: host))
            try await shop.expect("user:\(host)", toHave: 5_000)
            try await edge.call(.giftSet("rose", priceFen: 100, shareBasisPoints: 5_000))
            try await edge.call(.roomOpen("tea", host: host))
            for (user, count) in [(host, 20), (viewer, 4), (viewer, 10)] {
                _ = try await edge.call(
                    .giftSend("rose", room: "tea", user: user, count: count, request: "g\(count)"))
            }
            try await waitUntil("the gifts are counted") { try await shop.earnings("gifts") == 700 }
            #expect(try await shop.withdraw(1, "gifts").problem == "settling")
            let gift = try await edge.call(.walletFind("user:\(viewer)", request: "g4"))?.transfer
            _ = try await edge.call(.walletReverse(try #require(gift)))
            try await waitUntil("the reversal is counted") {
                try await shop.earnings("gifts") == 500
            }
            try await shop.skip(toDay: 31)
            #expect(try await shop.withdraw(501, "gifts").problem == "not-earned")
            #expect(try await shop.withdraw(500, "gifts").status == 201)
            #expect(try await shop.withdraw(1, "gifts").problem == "not-earned")
            try await shop.expect("user:\(host)", toHave: 4_000)
        }
    }
}

extension TestShop {
    fileprivate func withdraw(_ fen: Int64, _ source: String) async throws -> RouteClient.Reply {
        try await seller.api.with("Idempotency-Key", UUID().uuidString).send(
            "POST /v1/me/withdrawals",
            """
            {"provider":"demo","amount":\(fen),"source":"\(source)","account":"sam","password":"correct horse"}
            """)
    }

    /// Reverses a credit that the empty wallet has spent, and returns the debt wallet.
    fileprivate func makeDebt(_ fen: Int64, of wallet: String) async throws -> String {
        let edge = market.platform.edge
        let credit = try await edge.call(
            .walletTransfer(from: "external:bank", to: wallet, fen: fen, details: true))
        try await expect(wallet, toHave: fen)
        try await edge.call(.walletTransfer(from: wallet, to: "platform:spent", fen: fen))
        let id = try #require(credit.id)
        try await waitUntil("the store has the credit, and it is reversed") {
            (try? await edge.call(.walletReverse(id, request: "undo-\(id)"))) != nil
        }
        try await waitUntil("the debt is known") {
            try await edge.call(.walletInfo(wallet)).debtFen == fen
        }
        let debtWallet = try await edge.call(.walletInfo(wallet)).reply["debt_wallet"].text()
        try await expect(debtWallet, toHave: -fen)
        return debtWallet
    }

    fileprivate func earnings(_ field: String) async throws -> Int64? {
        try await seller.api.call("GET /v1/me/earnings")[field]?.integer
    }
}
