import DownpourClient

/// What a user has earned and not withdrawn, in fen, and how much of it can be withdrawn now.
///
/// Only completed sales and a host's share of gifts are earnings. Other money in a wallet, such as
/// a top-up or a red packet, never becomes cash, whatever its source.
///
/// The settlement period counts from an order's completion, or from the end of a gift's day in UTC.
/// Gifts cannot be withdrawn while the edge's store is down.
struct Earnings: Encodable, Sendable {
    enum Source: String, CaseIterable {
        case sales, gifts

        func wallet(of user: Account) -> String {
            self == .sales ? Deposits.wallet(ofSeller: user.id) : user.wallet
        }
    }

    /// A wallet's balance on the edge, read before the transaction that uses it.
    struct Balance: Sendable {
        private let account: Int64
        private let wallet: String
        /// The balance less the debt, plus the withdrawals that the cashier had accepted by then.
        private let grossFen: Int64
        fileprivate let debtFen: Int64
        /// The part of the debt that the balance does not cover.
        fileprivate let shortfallFen: Int64

        init(_ source: Source, of user: Account, _ platform: Platform) async throws {
            (account, wallet) = (user.id, source.wallet(of: user))
            let query = Self.withdrawals(account, wallet, "edge_id IS NOT NULL")
            let accepted = try await platform.database.readLatest { try $0.integer(query) }
            let info = try await platform.edge.call(.walletInfo(wallet))
            debtFen = info.debtFen
            shortfallFen = max(debtFen - info.balanceFen, 0)
            grossFen = max(info.balanceFen - debtFen, 0) + accepted
        }

        /// The balance, less the withdrawals that may have begun since it was read.
        fileprivate func fen(in db: any Connection) throws -> Int64 {
            try grossFen
                - db.integer(
                    Self.withdrawals(account, wallet, "(edge_id IS NOT NULL OR state = 'pending')"))
        }

        fileprivate func withdrawnFen(in db: any Connection) throws -> Int64 {
            try db.integer(Self.withdrawals(account, wallet, "state <> 'failed'"))
        }

        private static func withdrawals(_ account: Int64, _ wallet: String, _ condition: SQL) -> SQL
        {
            """
            SELECT SUM(fen) FROM market_payments
            WHERE account_id = \(account) AND kind = 'withdrawal' AND wallet = \(wallet) AND \(condition)
            """
        }
    }

    struct Withdrawable: Encodable, Sendable {
        let sales: Int64
        let gifts: Int64
    }

    let sales: Int64
    /// As far as the user's wallet still has that much.
    let gifts: Int64
    /// The part of the sales and gifts that is in its settlement period.
    let settling: Int64
    /// For disputes and refunds, and for a debt that its own wallet cannot pay.
    let withheld: Int64
    /// What the user's wallets owe on the edge. The other amounts allow for it already.
    let debt: Int64
    let withdrawable: Withdrawable
    let settlementDays: Int64

    init(
        of user: Int64, shop: Balance, own: Balance, settlementDays: Int64, nowMs: Int64,
        in db: any Connection
    ) throws {
        self.settlementDays = settlementDays
        let settledMs = Self.settledMs(days: settlementDays, nowMs: nowMs)
        sales = try max(shop.fen(in: db), 0)
        withheld = try Refunds.withheld(from: user, in: db) + shop.shortfallFen + own.shortfallFen
        debt = shop.debtFen + own.debtFen
        let settlingSales = try Refunds.sellerShares(of: user, completedAfterMs: settledMs, in: db)
        let withdrawn = try own.withdrawnFen(in: db)
        gifts = try max(min(GiftLedger.total(of: user, in: db) - withdrawn, own.fen(in: db)), 0)
        let settledGifts = try max(
            min(GiftLedger.total(of: user, untilMs: settledMs, in: db) - withdrawn, gifts), 0)
        settling = min(settlingSales, sales) + gifts - settledGifts
        // Refunds are taken from the sales. Gifts stay as far as those do not cover them.
        withdrawable = Withdrawable(
            sales: max(sales - settlingSales - withheld, 0),
            gifts: max(settledGifts - max(withheld - sales, 0), 0))
    }

    /// What was earned until this time can be withdrawn.
    static func settledMs(days: Int64, nowMs: Int64) -> Int64 {
        days == 0 ? .max : nowMs - days * MarketClock.dayMs
    }

    /// Throws status 409, with the reason, unless this much can be withdrawn.
    func expectWithdrawable(_ fen: Int64, from source: Source) throws(Problem) {
        let (earned, free) =
            source == .sales ? (sales, withdrawable.sales) : (gifts, withdrawable.gifts)
        guard fen > free else { return }
        if fen > earned {
            let detail =
                "amount is more than the \(earned) fen that you have from \(source.rawValue)"
            throw .conflict("not-earned", detail, field: "amount")
        }
        let (code, reason) =
            withheld > 0
            ? ("withheld", "\(withheld) fen must stay for disputes and refunds")
            : ("settling", "earnings can be withdrawn after \(settlementDays) days")
        throw .conflict(code, "amount can be at most \(free) fen now; \(reason)", field: "amount")
    }
}
