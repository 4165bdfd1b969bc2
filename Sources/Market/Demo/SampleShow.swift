import DownpourClient

/// The show that is live when the demo starts: gifts, goods on sale, and a rain every minute.
struct SampleShow: Sendable {
    static let hostEmail = "host@example.com"

    private static let goods: [(title: String, text: String, fen: Int64, photo: String)] = [
        ("赣南脐橙 5 斤装", "果园现摘，皮薄多汁。Navel oranges, 2.5 kg.", 3_990, Drawings.id(.oranges, hue: 30)),
        ("龙泉青瓷杯", "手工拉坯，釉色温润。A celadon cup.", 8_900, Drawings.id(.cup, hue: 170)),
        ("无线降噪耳机", "续航 40 小时。Wireless headphones.", 39_900, Drawings.id(.headphones, hue: 230)),
        ("明前龙井 100g", "头采嫩芽，豆香浓郁。Longjing green tea.", 19_900, Drawings.id(.tea, hue: 120)),
    ]
    private static let rain = ShowRains.Terms(
        fen: 8_800, count: 30, limit: 3, countdownSeconds: 10, seconds: 20)

    let platform: Platform

    /// Starts a show unless the sample host has one from an earlier run.
    func install(in registry: inout Registry) async throws {
        try await Gifts(platform).addStarters()
        guard let show = try await platform.database.write(liveShow) else { return }
        do {
            try await platform.edge.call(
                .walletTransfer(
                    from: PlayMoney.source, to: show.hostWallet, fen: PlayMoney.fen,
                    request: show.room))
        } catch {
            guard error.code == .used else { throw error }
        }
        registry.loop("the sample show", every: .seconds(2)) {
            let state = try await platform.database.readLatest {
                try Show.get(show.id, in: $0).state
            }
            guard state == .live, try await platform.edge.call(.roomInfo(show.room)).members > 0
            else { return false }
            try await ShowRains(platform: platform).start(
                Self.rain, in: show, key: String(MarketClock.systemMs))
            try await Task.sleep(for: .seconds(58))
            return false
        }
    }

    /// Nil if an operator has stopped the host in an earlier run.
    private func liveShow(in db: any Connection) throws -> Show? {
        let nowMs = platform.clock.nowMs
        let host = try host(in: db)
        try Hosts.add(host, as: .approved, nowMs: nowMs, in: db)
        guard try Hosts.isApproved(host, in: db) else { return nil }
        if let live = try Show.open(of: host, in: db).first(where: { $0.state == .live }) {
            if live.startsAt + Show.maxDurationMs > nowMs { return live }
            try live.end(nowMs: nowMs, in: db)
        }
        let draft = Show.Draft(title: "灯会好物夜 Lantern Night", cover: Drawings.id(.tea, hue: 120))
        let show = try Show.add(draft, host: host, nowMs: nowMs, in: db)
        try show.start(nowMs: nowMs, in: db)
        for item in Self.goods {
            let product = try Product.add(
                seller: host, title: item.title, description: item.text, price: item.fen,
                stock: 500,
                photos: [item.photo], nowMs: nowMs, in: db)
            _ = try Sale.add(
                .product(product), units: 100, price: item.fen / 200 * 100, limit: 2,
                room: show.room,
                opensMs: nowMs, platform, in: db)
        }
        try show.pin(addDress(to: show, nowMs: nowMs, in: db).id, in: db)
        return show
    }

    /// A product in three sizes under one limit, whose shipping is free for two.
    private func addDress(to show: Show, nowMs: Int64, in db: any Connection) throws -> Sale {
        let sizes = ["S", "M", "L"].enumerated().map {
            Variant(id: Int64($0 + 1), name: $1, price: 29_900, units: 200)
        }
        let product = try Product.add(
            seller: show.host, title: "法式碎花连衣裙", description: "收腰中长款，垂感好。A summer dress.",
            price: 29_900, stock: 0, photos: [Drawings.id(.dress, hue: 345)], nowMs: nowMs, in: db)
        try db.execute(
            """
            UPDATE market_products SET variants = \(try Variant.stored(sizes)), shipping_fee = 800,
              free_shipping_from = 29900
            WHERE id = \(product)
            """)
        return try Sale.add(
            .product(product),
            lots: sizes.map { Sale.Lot(variant: $0.id, units: 30, price: 15_900) },
            limit: 2, room: show.room, opensMs: nowMs, platform, in: db)
    }

    /// The host has the sample seller's password.
    private func host(in db: any Connection) throws -> Int64 {
        func account(_ email: String) throws -> Row? {
            try db.row("SELECT id, password_hash FROM market_accounts WHERE email = \(email)")
        }
        return try account(Self.hostEmail)?.integer("id")
            ?? Accounts.create(
                email: Self.hostEmail, name: "小林严选",
                passwordHash: account(Samples.sellerEmail)?.text("password_hash") ?? "",
                isSeller: true, nowMs: platform.clock.nowMs, in: db)
    }
}
