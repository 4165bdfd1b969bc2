import NIOCore
import NIOSSL
import Testing

@testable import DownpourClient

@Suite(.timeLimit(.minutes(3))) struct ClientRealNodeTests {
    /// Commands that exist so that Redis clients can connect. `AUTH` is part of the handshake.
    private static let forRedisClients: Set = [
        "auth", "client", "cluster", "command", "config", "dbsize", "discard", "echo", "exec",
        "hello", "multi", "quit", "readonly", "readwrite", "reset", "role", "select", "unwatch",
        "watch",
    ]

    @Test("every command of the node has a typed call that works, over TLS and with AUTH")
    func everyCommand() async throws {
        let node = try await RealNode()
        defer { withExtendedLifetime(node) {} }
        let tour = Tour(client: try DownpourClient(node.configuration))
        try await tour.wallets()
        try await tour.rains()
        try await tour.sale()
        try await tour.rooms()
        try await tour.coordination()
        try await tour.events()
        try await tour.cluster(address: node.address)
        try await tour.corrections()
        try await tour.carts()
        try await tour.cartTerms()
        try await tour.cashier()
        try await tour.cases()
        try await tour.pricedOrder()
        try await tour.finance()
        try await tour.access()
        try await tour.draws()
        let listed = try await tour.client.call(.raw(["COMMAND", "LIST"])).array()
        let expected = Set(try listed.map { try $0.text() }).subtracting(Self.forRedisClients)
        #expect(tour.names.symmetricDifference(expected) == [])
        await tour.client.close()
        try await checkRejections(by: node)
    }

    @Test("the client finds the same shard for a user as the node")
    func userShards() async throws {
        // With a loop for each shard, each shard has the slice of its own users.
        let node = try await RealNode(options: ["--cores", "4"])
        defer { withExtendedLifetime(node) {} }
        let client = try DownpourClient(node.configuration)
        try await client.call(.rainCreate("r", fen: 900_000, count: 30_000))
        let odd = ["0", "007a", "+7", "-0", "张三", "18446744073709551615", "18446744073709551616"]
        for user in odd + (1...40).flatMap({ ["\($0)", String(repeating: "x", count: $0) + "y"] }) {
            let found = try await client.call(.shard(of: "r", user: user))
            #expect(found.shard == Int(Routes.key(ofUser: user) >> 62), "\(user)")
        }
    }

    private func checkRejections(by node: RealNode) async throws {
        func code(_ adjust: (inout DownpourClient.Configuration) -> Void) async -> DownpourError? {
            var configuration = node.configuration
            adjust(&configuration)
            return await failure {
                try await DownpourClient(configuration).call(.pause(.rain("r")))
            }
        }
        #expect(await code { $0.password = "wrong" }?.code == .wrongPassword)
        #expect(await code { $0.password = nil }?.code == .noAuth)
        let shop = await code { ($0.username, $0.password) = ("shop", "the-password-of-shop") }
        #expect(shop?.code == .noPermission)

        // An untrusted certificate fails the handshake, which opens the breaker.
        var configuration = node.configuration
        configuration.breakerThreshold = 1
        configuration.tls?.trustRoots = .certificates([])
        let client = try DownpourClient(configuration)
        let call = Task { try await client.call(.ping()) }
        try await until { await client.breakers()[node.address] != .closed }
        let error = await failure { try await client.call(.ping()) }
        #expect(error?.code == .circuitOpen && error?.message.contains("handshakeFailed") == true)
        call.cancel()
    }
}

/// Runs every typed call, and records the names of the commands.
private final class Tour {
    let client: DownpourClient
    private(set) var names: Set<String> = []
    private let future: Int64 = 4_000_000_000_000

    init(client: DownpourClient) { self.client = client }

    @discardableResult
    func run<Value>(_ command: Command<Value>) async throws -> Value {
        var (buffer, words) = (ByteBuffer(), [Reply]())
        command.request.write(to: &buffer)
        try ReplyParser.parse(&buffer, into: &words)
        names.insert(try words[0][0].text().lowercased())
        return try await client.call(command)
    }

    func wallets() async throws {
        let topUp = Command.walletTransfer(
            from: "external:bank", to: "user:u", fen: 900, memo: "红包")
        #expect(try await run(topUp).balanceFen == -900)
        #expect(try await run(topUp).outcome == .repeated)
        try await until { try await run(.walletInfo("user:u")).balanceFen == 900 }
        func hold() async throws -> String {
            let held = try await run(
                .walletHold(from: "user:u", to: "merchant:m", fen: 100, ttl: .seconds(600)))
            return try #require(held.id)
        }
        let (first, second) = try await (hold(), hold())
        #expect(try await run(.walletInfo("user:u")).heldFen == 200)
        let capture = Command.walletCapture(first, fen: 50, fee: ("platform:fees", 1_000))
        #expect(try await run(capture) == .captured)
        #expect(try await run(.walletVoid(second)) == .voided)
        try await until {
            try await run(.walletHistory("user:u", count: 9)).items.last?.memo == "红包"
        }
    }

    func draws() async throws {
        let limits = GroupLimits(wins: 2, dailyInZone: "Asia/Shanghai")
        try await run(.groupSet("day", limits))
        #expect(try await run(.groupInfo("day"))?.limits == limits)
        #expect(try await run(.groupInfo("day"))?.layout == nil)
        try await run(.groupSet("wide", limits, layout: true))
        // The shop repeats a creation without the flag if it got no reply.
        try await run(.groupSet("wide", limits))
        #expect(try await run(.groupInfo("wide"))?.layout != nil)
        var options = PoolOptions()
        (options.draw, options.group) = (Draw(round: .seconds(600)), "day")
        let tiers = [RainTier(count: 1, fen: 5, prize: "cup")]
        try await run(.rainCreate("bag", fen: 5, count: 1, tiers: tiers, options: options))
        let grab = Command.rainGrab("bag", user: "ann")
        #expect(try await run(grab).outcome == .entered)
        #expect(try await run(.rainInfo("bag")).round?.entrants == 1)
        options.group = nil
        try await run(.stockCreate("box", units: 1, options: options))
        for pool in [Pool.rain("bag"), .stock("box")] {
            try await run(.drawExtend(pool, by: .seconds(60), round: 1))
            try await run(.drawNow(pool))
        }
        try await until { try await run(.drawEntries(.rain("bag"))).items.first?.outcome == .won }
        #expect(try await run(grab).prize == "cup")
        #expect(try await run(.drawEntries(.stock("none"))).items.isEmpty)
        for pool in [Pool.rain("none"), .stock("none")] {
            #expect(try await run(.drawShares(pool)).items.isEmpty)
        }
        try await run(.userBan("bot", releasingOrders: true))
        try await run(.close(.rain("bag")))
        try await run(.groupDrop("day"))
        #expect(try await run(.groupInfo("day")) == nil)
    }

    func cashier() async throws {
        let payment = try await run(
            .paymentCreate(
                provider: "demo", fen: 5, for: .wallet("user:c"), method: .h5, ttl: .seconds(600)))
        #expect(payment.state == .pending && payment.url != nil)
        #expect(try await run(.paymentCheck(payment.id)) == payment)
        #expect(try await run(.paymentClose(payment.id)).state == .closed)
        #expect(try await run(.paymentInfo(payment.id)).url == nil)
        for command in [
            Command.paymentRefund(payment.id, fen: 5), .paymentSettle(payment.id, into: "user:c"),
        ] {
            #expect(await failure { try await run(command) }?.message.contains("no money") == true)
        }
        let payout = try await run(
            .payoutCreate(provider: "demo", fen: 1, from: "user:u", account: "a"))
        try await until { try await run(.paymentList(state: .succeeded)).items == [payout] }
        #expect(try await run(.paymentResolve(payout.id, succeeded: true)) == payout)
    }

    func cases() async throws {
        let fee = Command.paymentBook(
            provider: "demo", .fee, number: "f", fen: 3, day: "2026-01-02")
        #expect(try await run(fee).outcome == .booked)
        #expect(try await run(fee).outcome == .repeated)
        let payout = try await run(.paymentBook(provider: "demo", .payout, number: "x", fen: 4))
        #expect(payout.outcome == .case)
        let id = try #require(payout.id)
        try await until { try await run(.paymentCases()).items.map(\.id) == [id] }
        #expect(try await run(.paymentDecide(id, book: false, reason: "测试")).state == "dismissed")
    }

    func pricedOrder() async throws {
        try await run(.walletTransfer(from: "external:bank", to: "user:p", fen: 50))
        try await until { try await run(.walletInfo("user:p")).balanceFen == 50 }
        try await run(.stockCreate("p", units: 1, priceFen: 40))
        let order = try #require(try await run(.stockReserve("p", user: "p")).order)
        let priced = try await run(.orderPrice(order, to: "merchant:p", shippingFen: 6))
        #expect(priced.fen == 46 && priced.state == .reserved)
        #expect(try await run(.orderCharge(order)) == .paid)
        #expect(try await run(.orderComplete(order)).state == .completed)
        try await until { try await run(.walletInfo("merchant:p")).balanceFen == 46 }
        #expect(try await run(.refundCreate(order, fen: 6)).fen == 6)
        try await until { try await run(.orderDetails(order)).refundedFen == 6 }
    }

    func finance() async throws {
        let transfer = try await run(
            .walletTransfer(
                from: "external:bank", to: "user:f", fen: 70, request: "f", details: true))
        let id = try #require(transfer.id)
        #expect(try await run(.walletFind("external:bank", request: "f"))?.transfer == id)
        try await until { try await run(.walletStatement("user:f")).items.last?.balanceFen == 70 }
        try await until {
            try await run(.walletHistory("external:bank", count: 9)).items.contains {
                $0.fen == -70
            }
        }
        #expect(try await run(.walletReverse(id, wallet: "user:f")).fen == 70)

        let held = try await run(
            .walletHold(from: "user:u", to: "merchant:m", fen: 9, ttl: .seconds(600)))
        let hold = try #require(held.id)
        #expect(try await run(.walletHoldInfo(hold)).fen == 9)

        try await run(.walletFreeze("user:f", reason: "盗号"))
        try await until { try await run(.walletFrozen()).items.map(\.reason) == ["盗号"] }
        try await run(.walletUnfreeze("user:f"))
        #expect(try await run(.walletInfo("user:f")).isFrozen == false)
    }

    func access() async throws {
        let revokedMs = try await run(.userRevoke("b"))
        #expect(try await run(.userAccess("b")).revokedMs == revokedMs)
        try await run(.userBan("b"))
        #expect(try await run(.userBans()).items == ["b"])
        try await run(.userUnban("b"))
        #expect(try await run(.userAccess("b")).isBanned == false)
    }

    func rains() async throws {
        let options = PoolOptions(closesMs: future, limit: 2, slices: 1, durability: .journal)
        let seed = String(repeating: "ab", count: 32)
        try await run(
            .rainCreate(
                "r", fen: 100, count: 10, kind: .luck, minFen: 2, maxFen: 50, seed: seed,
                from: "external:bank", options: options))
        let grab = try await run(.rainGrab("r", user: "张三"))
        #expect(grab.outcome == .granted && grab.packet == 0)
        #expect(try await run(.rainClaims("r", user: "张三")).map(\.fen) == [grab.fen])
        try await until { try await run(.rainTop("r")).map(\.user) == ["张三"] }
        try await run(.rainAlter("r", limit: 3))
        #expect(try await run(.rainList(state: .open, count: 1_000)).items == ["r"])
        try await control(.rain("r"))
        let info = try await run(.rainInfo("r"))
        #expect(info.grantedFen == grab.fen && info.limit == 3 && info.closesMs == future)
        #expect(await failure { try await run(.rainInfo("none")) }?.code == .noRain)
    }

    private func control(_ pool: Pool) async throws {
        for command in [Command.warm(pool), .pause(pool), .resume(pool)] { try await run(command) }
        let error = await failure { try await run(.resolve(pool, .return)) }
        #expect(error?.message.contains("nothing is quarantined") == true)
        try await run(.close(pool))
    }

    func sale() async throws {
        try await run(.stockCreate("s", units: 10, priceFen: 5, hold: .seconds(600)))
        try await run(.stockAlter("s", limit: 5))
        try await run(.stockRefill("s", units: 2))
        let order = try #require(try await run(.stockReserve("s", user: "u", quantity: 2)).order)
        let other = try #require(try await run(.stockReserve("s", user: "v")).order)
        #expect(try await run(.stockOrders("s", user: "u")).map(\.quantity) == [2])
        #expect(try await run(.orderCancel(other)) == .cancelled)
        #expect(try await run(.orderPay(order, payment: "p", toWallet: "merchant:m")) == .paid)
        #expect(try await run(.orderPay(order, payment: "twice", fen: 10)) == .refund)
        #expect(try await run(.orderInfo(order)).due.map(\.payment) == ["twice"])
        #expect(try await run(.orderRefund(order, fen: 10, payment: "twice")) == .refunded)
        let info = try await run(.stockInfo("s"))
        #expect(info.units == 12 && info.sold == 2 && info.holdSeconds == 600)
        #expect(try await run(.stockList()).items == ["s"])
        try await control(.stock("s"))
    }

    func corrections() async throws {
        try await run(.stockCreate("c", units: 10, priceFen: 5))
        try await run(.stockAlter("c", priceFen: 7, hold: .seconds(600)))
        let reservation = try await run(.stockReserve("c", user: "u"))
        let order = try #require(reservation.order)
        let extended = try await run(.orderExtend(order, by: .seconds(60)))
        #expect(extended.outcome == .extended)
        #expect(extended.expiresMs == reservation.expiresMs.map { $0 + 60_000 })
        #expect(try await run(.stockWithdraw("c", units: 20)) == 9)
        let info = try await run(.stockInfo("c"))
        #expect(info.priceFen == 7 && info.holdSeconds == 600)
        #expect(try await run(.stockWithdraw("c", units: 1, pending: true)) == 0)
        #expect(try await run(.stockInfo("c")).withdrawing == 1)
        #expect(try await run(.orderCancel(order, countsAsUnpaid: false)) == .cancelled)
        try await run(.stockRefill("c", units: 1))
        let noted = try #require(try await run(.stockReserve("c", user: "w", note: "北京")).order)
        #expect(try await run(.orderPay(noted, payment: "p", fen: 7, chargedFen: 607)) == .paid)
        #expect(try await run(.orderInfo(noted)).chargedFen == 607)
    }

    func carts() async throws {
        try await run(.groupSet("carts", GroupLimits(wins: 9)))
        for sku in ["tea", "pot"] {
            var options = PoolOptions()
            options.group = "carts"
            try await run(.stockCreate(sku, units: 2, priceFen: 5, options: options))
        }
        #expect(try await run(.stockReserve("tea", user: "u", priceFen: 4)).priceFen == 5)
        let lines = [(sku: "tea", quantity: 1), (sku: "pot", quantity: 1)]
        let paid = try await run(.cartReserve(lines, user: "u", totalFen: 10, note: "北京"))
        let other = try #require(try await run(.cartReserve(lines, user: "v")).cart)
        #expect(try await run(.cartReserve(lines, user: "w")).sku != nil)
        #expect(try await run(.cartCancel(other, countsAsUnpaid: false)) == .cancelled)
        let cart = try #require(paid.cart)
        #expect(try await run(.cartPay(cart, payment: "p", chargedFen: 12)) == .paid)
        let info = try await run(.cartInfo(cart))
        #expect(info.state == .paid && info.fen == 10 && info.orders.map(\.order) == paid.orders)
        #expect(info.orders.allSatisfy { $0.cart == cart && $0.chargedFen == 6 })
    }

    func cartTerms() async throws {
        var options = PoolOptions(requiredTag: "fan")
        try await run(.rainCreate("of-fans", fen: 10, count: 1, options: options))
        #expect(try await run(.rainGrab("of-fans", user: "x", tags: [])).outcome == .denied)
        (options.group, options.product) = ("carts", "skirt")
        for sku in ["skirt-s", "skirt-m"] {
            try await run(.stockCreate(sku, units: 1, priceFen: 9, options: options))
        }
        #expect(
            try await run(.stockReserve("skirt-s", user: "x", tags: ["new"])).outcome == .denied)
        func skirt(_ size: String, replacing old: String? = nil) async throws -> CartReservation {
            try await run(
                .cartReserve(
                    [("skirt-" + size, 1)], user: "x", dueFen: [7], replacing: old,
                    tags: ["new", "fan"]))
        }
        let (old, second) = (try await skirt("s"), try await skirt("m"))
        #expect(second.limit == "PRODUCT skirt" && second.sku == nil && second.orders == old.orders)
        let cart = try #require(try await skirt("m", replacing: old.cart).cart)
        let info = try await run(.cartInfo(cart))
        #expect(info.payableFen == 7 && info.orders.map(\.payableFen) == [7])
    }

    func rooms() async throws {
        try await run(.userFollow("u", host: "h"))
        try await run(.userUnfollow("u", host: "h"))
        try await run(.roomOpen("m", host: "h", title: "晚会", cover: "cover.png"))
        try await run(.roomSet("m", slow: .seconds(2), rate: 10))
        try await run(.roomAttach("m", .stock("s")))
        #expect(try await run(.roomPublish("m", json: #"{"a":1}"#)).outcome == .published)
        try await run(.roomMute("m", user: "v", for: .seconds(60)))
        #expect(try await run(.roomMutes("m")).items.map(\.user) == ["v"])
        try await run(.roomBan("m", user: "v", for: .seconds(60)))
        #expect(try await run(.roomBans("m")).items.map(\.user) == ["v"])
        #expect(try await run(.roomMessages("m")).items.isEmpty)
        #expect(await failure { try await run(.roomPin("m", message: "0123456789abcdef")) } != nil)
        try await run(.roomUnpin("m"))
        try await run(.roomShield("m", isOn: true))
        try await run(.roomDetach("m", .stock("s")))
        try await run(.roomUnban("m", user: "v"))
        try await run(.roomDelete("m", message: "0123456789abcdef"))
        #expect(try await run(.roomKick("m", user: "v")) == 0)
        #expect(try await run(.roomMembers("m")).next == nil)
        try await until { try await run(.roomList()).items == ["m"] }
        let info = try await run(.roomInfo("m"))
        #expect(info.state == .live && info.title == "晚会" && info.slowMs == 2_000)

        try await run(.giftSet("rose", priceFen: 3, name: "玫瑰", shareBasisPoints: 6_000))
        #expect(try await run(.giftList()).map(\.shareBasisPoints) == [6_000])
        #expect(try await run(.giftSend("rose", room: "m", user: "u", count: 2)).outcome == .sent)
        try await until { try await run(.giftTop("m", count: 3)).map(\.fen) == [6] }
        try await run(.roomClose("m"))

        #expect(try await run(.userSend("w", json: "{}")).outcome == .sent)
        #expect(try await run(.userInfo("w")).unacknowledged == 1)
        #expect(try await run(.userDisconnect("w")) == 0)
    }

    func coordination() async throws {
        let ttl = Duration.seconds(600)
        let token = try #require(try await run(.lockAcquire("l", owner: "a", ttl: ttl)).token)
        let busy = try await run(.lockAcquire("l", owner: "b", ttl: ttl, wait: .milliseconds(1)))
        #expect(busy.outcome == .busy && busy.token == nil)
        #expect(
            try await run(.lockRenew("l", owner: "a", token: token, ttl: ttl)).outcome == .renewed)
        #expect(try await run(.lockInfo("l")).owner == "a")
        #expect(try await run(.lockRelease("l", owner: "a", token: token)) == .released)
        #expect(try await run(.lockBreak("l")) == false)

        #expect(try await run(.timerSet("t", .at(ms: future))) == future)
        try await run(.timerSet("t", .cron("0 0 1 1 *", zone: "UTC"), json: "1", missed: .skip))
        #expect(try await run(.timerInfo("t")).cron == "0 0 1 1 *")
        #expect(try await run(.timerList()).items == ["t"])
        #expect(try await run(.timerCancel("t")))

        let take = Command.rateTake("k", count: 1, per: .seconds(3_600), burst: 2, cost: 2)
        #expect(try await [run(take).outcome, run(take).outcome] == [.allowed, .limited])
    }

    func events() async throws {
        let first = try await run(.eventsRead("g", count: 1, wait: .seconds(30), start: .oldest))
        #expect(try await run(.eventsExtend("g", ids: first.map(\.id), lease: .seconds(60))) == 1)
        #expect(
            try await run(
                .eventsNack("g", ids: first.map(\.id), delay: .seconds(60), reason: "a test")) == 1)
        #expect(try await run(.eventsAck("g", ids: first.map(\.id))) == 1)
        #expect(try await run(.eventsSet("paid", types: ["order.paid"], attempts: 5)))
        var consumer = client.consumer(group: "paid")
        (consumer.retryDelay, consumer.log) = (.milliseconds(1) ... .milliseconds(1), { _ in })
        let types = Task { [consumer] in
            var types: Set<String> = []
            try await consumer.run { event in
                types.insert(event.type)
                guard event.deliveries == 3 else { throw DownpourError(.full, "not\nyet") }
                withUnsafeCurrentTask { $0?.cancel() }
            }
            return types
        }
        #expect(try await types.value == ["order.paid"])
        #expect(try await run(.eventsDrop("g")))

        // A raw command removes nothing from the cache, so only its event can.
        func state() async throws -> RoomInfo.State {
            try await client.cached(.roomInfo("fresh"), maxAge: .seconds(3_600)).state
        }
        try await run(.eventsRead("cache", start: .next))
        let refresher = Task { [client] in try await client.keepCacheFresh(group: "cache") }
        #expect(try await state() == .closed)
        try await client.call(.raw(["ROOM.OPEN", "fresh", "HOST", "h"]))
        try await until { try await state() == .live }
        refresher.cancel()
        try await refresher.value
    }

    func cluster(address: String) async throws {
        try await run(.ping())
        #expect(try await run(.info(section: "server")).contains("downpour_version"))
        #expect((1_700_000_000_000..<future).contains(try await run(.timeMs())))
        #expect(try await run(.nodes()).map(\.resp) == [address])
        #expect(try await run(.shards()).map(\.shard) == [0, 1, 2, 3])
        #expect(try await run(.shard(of: "r", user: "u")).resp == address)
    }
}
