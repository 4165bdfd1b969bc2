import DownpourClient

/// Moves each budget and top-up into its ad's wallet exactly once.
///
/// A transfer would pay again if it were retried more than 90 days later. So
/// the job makes a hold, records the hold's id, and captures only the recorded hold. The edge
/// captures a hold once, however late the retry. A hold that was never recorded expires.
struct AdFunding: Sendable {
    static let job = "ad-funding"
    static let maxFen: Int64 = 10_000_000_000
    static let maxPerAd = 1_000

    private static let source = "external:ad-budgets"
    private static let holdMs = 90 * MarketClock.dayMs

    private struct Failure: Error, CustomStringConvertible { let description: String }

    let platform: Platform

    /// Raises an ad's budget, and adds the job that moves the money.
    ///
    /// - Parameter key: a second call with the same key for the same ad changes nothing.
    static func add(_ fen: Int64, to id: Int64, key: String?, in db: any Connection) throws -> Ad {
        let ad = try Ad.find(id, locking: true, in: db)
        let request = Crypto.digest(key ?? Crypto.base64URL(Crypto.randomBytes(16)))
        if let earlier = try db.row(
            "SELECT fen FROM market_ad_fundings WHERE ad_id = \(id) AND request = \(request)")
        {
            guard earlier.integer("fen") == fen else {
                let detail =
                    "Idempotency-Key was used for a top-up of \(earlier.integer("fen")) fen"
                throw Problem.conflict("mismatch", detail, field: "Idempotency-Key")
            }
            return ad
        }
        guard
            try db.integer("SELECT COUNT(*) FROM market_ad_fundings WHERE ad_id = \(id)") < maxPerAd
        else {
            throw Problem.conflict(
                "limit", "ad \(id) was funded \(maxPerAd) times; create another ad")
        }
        let funding = try db.insert(
            "INSERT INTO market_ad_fundings (ad_id, request, fen) VALUES (\(id), \(request), \(fen))"
        )
        try db.execute("UPDATE market_ads SET budget = budget + \(fen) WHERE id = \(id)")
        try Jobs.add(job, key: String(funding), in: db)
        return try Ad.find(id, in: db)
    }

    func run(_ key: String) async throws {
        let id = Int64(key) ?? 0
        let select: SQL = "SELECT * FROM market_ad_fundings WHERE id = \(id) AND funded_ms IS NULL"
        var row = try await platform.database.readLatest { try $0.row(select) }
        if let funding = row, funding.optionalText("hold") == nil {
            try await recordHold(for: funding)
            row = try await platform.database.readLatest { try $0.row(select) }
        }
        guard let row else { return }
        guard let hold = row.optionalText("hold") else {
            throw Failure(description: "funding \(id) needs a new hold")
        }
        guard try await capture(hold, heldMs: row.integer("held_ms")) else {
            try await platform.database.write {
                try $0.execute(
                    """
                    UPDATE market_ad_fundings SET hold = NULL, voided = voided + 1
                    WHERE id = \(id) AND hold = \(hold)
                    """)
            }
            throw Failure(description: "hold \(hold) was voided, so funding \(id) needs a new one")
        }
        try await platform.database.write {
            try $0.execute(
                "UPDATE market_ad_fundings SET funded_ms = \(MarketClock.systemMs) WHERE id = \(id)"
            )
        }
    }

    /// If copies race, the first hold to be recorded is the funding's.
    private func recordHold(for funding: Row) async throws {
        let (id, voided) = (funding.integer("id"), funding.integer("voided"))
        let ad = try await platform.database.readLatest {
            try Ad.find(funding.integer("ad_id"), in: $0)
        }
        let hold = try await platform.edge.call(
            .walletHold(
                from: Self.source, to: ad.wallet, fen: funding.integer("fen"),
                ttl: .milliseconds(Self.holdMs),
                request: "\(ad.wallet):\(funding.text("request")):\(voided)"))
        guard let name = hold.id else {
            throw Failure(description: "\(Self.source) is \(hold.outcome)")
        }
        try await platform.database.write {
            try $0.execute(
                """
                UPDATE market_ad_fundings SET hold = \(name), held_ms = \(MarketClock.systemMs)
                WHERE id = \(id) AND hold IS NULL AND voided = \(voided)
                """)
        }
    }

    /// - Returns: true if this call or an earlier one captured the hold, and false if it was voided.
    private func capture(_ hold: String, heldMs: Int64) async throws -> Bool {
        do {
            return try await platform.edge.call(.walletCapture(hold)) != .voided
        } catch {
            guard error.code.rawValue == "NOHOLD" else { throw error }
            // The edge forgets only holds that have ended. One that cannot have expired was captured.
            if MarketClock.systemMs < heldMs + Self.holdMs - MarketClock.dayMs { return true }
            throw Failure(
                description:
                    "hold \(hold) was captured or has expired; the store's table holds says which")
        }
    }
}
