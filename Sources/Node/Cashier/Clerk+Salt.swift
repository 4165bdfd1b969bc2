import EdgeMachine
import EdgeTypes
import Wallets

/// What a node knows about its installation's `TradeSalt`.
public enum SaltKnowledge: Sendable {
    case known(String)
    /// The proposal counts if the log has no salt, and nothing shows an earlier trade.
    case unknown(proposal: String)
}

extension Cashier {
    /// Replies with the installation's salt, and journals it if there is none yet.
    public func settleSalt() -> CashierProcedure {
        CashierProcedure(self) { try .body(.text($0.salt())) }
    }
}

extension Clerk {
    /// A new payment or payout with the id that it has in this installation.
    ///
    /// - Parameter payer: as in `Cashier.id`.
    func salted<Record: TradeRecord>(_ new: Record, payer: String = "") throws -> Record {
        let salt = try salt()
        guard !salt.isEmpty else { return new }
        var own = new
        own.stored.id = try once { cashier.id(new.kind, [new.id, salt], payer: payer) }
        return own
    }

    fileprivate func salt() throws -> String {
        switch cashier.salt {
        case .known(let text): text
        // No trade exists yet, so a lost reply only means "try again".
        case .unknown(let proposal): try once { try reading { try settleSalt(proposal) } }
        }
    }

    private func settleSalt(_ proposal: String) throws -> String {
        if let known = try load(TradeSalt.self, TradeSalt.id) { return known.text }
        var new = TradeSalt(id: TradeSalt.id, state: .closed)
        // The retry of an earlier request must find its trade.
        if try !hasEarlierTrades() { new.text = proposal }
        return try add(new).text
    }

    /// Each node of this release settles the salt before its first payment, payout or bill. So if
    /// one of those exists without a salt, an earlier release has made it.
    private func hasEarlierTrades() throws -> Bool {
        for shard in 0..<cashier.shards where try once({ try hasTrades(on: ShardID(shard)) }) {
            return true
        }
        return false
    }

    private func hasTrades(on shard: ShardID) throws -> Bool {
        let found = try send(.tradeGet, ["id": TradeSalt.surveyID(of: shard)]).value
        guard let seen = found.storePosition else { return found != .null }
        // Another node's own store may have them.
        guard cashier.hasAllPostings else { return true }
        var query = RowQuery(
            Trade.table,
            where: [
                ("id", .atLeast, .text(Trade.Kind.payout.letter)),
                ("id", .below, .text(Trade.Kind.payment.letter + "g")),
            ], order: "id", isDescending: false, limit: 1)
        query.seen = seen
        return try !rows(query).isEmpty
    }
}

extension TradeRecord {
    /// How far a provider's clock may be behind the shard's.
    private static var clockToleranceMs: Int64 { 10 * 60_000 }

    /// True if the provider had ended a trade with this id before the record was made. That trade
    /// is another installation's, or one that a restore has forgotten, and only a person can tell.
    ///
    /// - Parameter providerMs: 0 if the provider names no time.
    func isYounger(than providerMs: UnixMs, nowMs: UnixMs) -> Bool {
        // The record's time is in the future if the clock was set back.
        Self.isLongAgo(providerMs, before: min(createdMs, nowMs))
    }

    /// True if a provider's time is earlier by more than clocks differ.
    static func isLongAgo(_ providerMs: UnixMs, before timeMs: UnixMs) -> Bool {
        providerMs > 0 && providerMs < timeMs - clockToleranceMs
    }
}
