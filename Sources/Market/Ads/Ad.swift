/// A stored ad. Its money is in two wallets on the edge, and each click moves some between them.
struct Ad: Sendable {
    static let migration = Migration(
        13,
        [
            .table(
                "market_ads",
                """
                id ID, slot VARCHAR(32) NOT NULL, title VARCHAR(120) NOT NULL, listing_id BIGINT,
                url TEXT, weight BIGINT NOT NULL, click_price BIGINT NOT NULL,
                starts_ms BIGINT NOT NULL, ends_ms BIGINT, hours BIGINT, paused INT NOT NULL,
                budget BIGINT NOT NULL, secret VARCHAR(64) NOT NULL, created_ms BIGINT NOT NULL
                """),
            .index("market_ads_slot", on: "market_ads", "slot, paused, ends_ms"),
            .table(
                "market_ad_fundings",
                """
                id ID, ad_id BIGINT NOT NULL, request CHAR(64) NOT NULL, fen BIGINT NOT NULL,
                hold VARCHAR(128), held_ms BIGINT, voided BIGINT NOT NULL DEFAULT 0, funded_ms BIGINT
                """),
            .index(
                "market_ad_fundings_request", on: "market_ad_fundings", "ad_id, request",
                unique: true),
        ])

    /// The most ads of one slot that are neither paused nor past their end.
    static let maxPerSlot = 100

    let id: Int64
    let slot: String
    let title: String
    let listing: Int64?
    let url: String?
    let weight: Int64
    /// It never changes, so the number of clicks follows from the money spent.
    let clickPrice: Int64
    let startsMs: Int64
    let endsMs: Int64?
    /// The hours of the day in which it runs, or nil for all.
    let hours: [Int]?
    let isPaused: Bool
    /// The first budget and all top-ups.
    let budget: Int64
    /// Signs the click tokens.
    let secret: String
    let createdMs: Int64

    init(_ row: Row) {
        id = row.integer("id")
        slot = row.text("slot")
        title = row.text("title")
        listing = row.optionalInteger("listing_id")
        url = row.optionalText("url")
        weight = row.integer("weight")
        clickPrice = row.integer("click_price")
        startsMs = row.integer("starts_ms")
        endsMs = row.optionalInteger("ends_ms")
        hours = row.optionalInteger("hours").map { bits in (0..<24).filter { (bits >> $0) & 1 == 1 }
        }
        isPaused = row.flag("paused")
        budget = row.integer("budget")
        secret = row.text("secret")
        createdMs = row.integer("created_ms")
    }

    /// Holds the budget that is left. The time in the name keeps the ads of a new or restored
    /// database, whose ids may have been used before, away from earlier wallets.
    var wallet: String { "platform:ad-\(id)-\(createdMs)" }
    var spentWallet: String { wallet + "-spent" }

    func isScheduled(atMs: Int64, _ time: LocalTime) -> Bool {
        !isPaused && startsMs <= atMs && atMs < endsMs ?? .max
            && hours?.contains(time.hour(atMs: atMs)) ?? true
    }

    /// - Throws: status 404 if there is no such ad.
    static func find(_ id: Int64, locking: Bool = false, in db: any Connection) throws -> Ad {
        let lock = locking ? db.forUpdate : ""
        guard let row = try db.row("SELECT * FROM market_ads WHERE id = \(id) \(lock)") else {
            throw Problem.notFound("ad \(id)")
        }
        return Ad(row)
    }

    /// The condition for the ads of a slot that are neither paused nor past their end.
    static func active(in slot: String, nowMs: Int64) -> SQL {
        "slot = \(slot) AND paused = 0 AND (ends_ms IS NULL OR ends_ms > \(nowMs))"
    }

    /// Call it after adding or resuming an ad, in a transaction that has locked the tables.
    static func checkLimit(of slot: String, nowMs: Int64, in db: any Connection) throws {
        let count = try db.integer(
            "SELECT COUNT(*) FROM market_ads WHERE \(active(in: slot, nowMs: nowMs))")
        guard count <= maxPerSlot else {
            throw Problem.conflict("limit", "slot \(slot) has \(maxPerSlot) ads; pause one first")
        }
    }
}
