extension Command<Transfer> {
    /// `WALLET.TRANSFER`: moves money between wallets, which have names such as `user:42`.
    ///
    /// The debit is durable at the reply, and the credit follows exactly once.
    ///
    /// - Parameter details: asks for `Transfer.id`.
    public static func walletTransfer(
        from: String, to: String, fen: Int64, memo: String? = nil, request: String? = nil,
        details: Bool = false
    ) -> Self {
        let command = Request("WALLET.TRANSFER", .idempotent).with(from).with(to).with(fen)
            .requestID(request).option("MEMO", memo).option("DETAILS", details ? "yes" : nil)
        let changes = [CacheKey(.wallet, from), CacheKey(.wallet, to)]
        return Self(command, changes: changes) { try Transfer($0) }
    }
}

extension Command<Hold> {
    /// `WALLET.HOLD`: sets money aside. The hold is voided after `ttl`, unless it was captured.
    ///
    /// - Parameter details: asks for `Hold.state`.
    public static func walletHold(
        from: String, to: String, fen: Int64, ttl: Duration, request: String? = nil,
        details: Bool = false
    ) -> Self {
        let command = Request("WALLET.HOLD", .idempotent).with(from).with(to).with(fen)
            .requestID(request).option("TTL", ttl.wholeSeconds)
            .option("DETAILS", details ? "yes" : nil)
        return Self(command, changes: [CacheKey(.wallet, from)]) { try Hold($0) }
    }
}

extension Command<SettleOutcome> {
    /// `WALLET.CAPTURE`: pays a hold, or `fen` of it. The rest goes back.
    ///
    /// - Parameter fee: a wallet that gets a part of the captured amount, in 10,000ths.
    public static func walletCapture(
        _ hold: String, fen: Int64? = nil, fee: (wallet: String, basisPoints: Int)? = nil
    ) -> Self {
        let command = Request("WALLET.CAPTURE", .idempotent).with(hold).with(fen)
            .option("FEE", fee?.wallet).with(fee?.basisPoints)
        return Self(command, changes: [CacheKey(all: .wallet)]) { try $0[0].word() }
    }

    /// `WALLET.VOID`: gives a hold's money back.
    public static func walletVoid(_ hold: String) -> Self {
        let command = Request("WALLET.VOID", .idempotent).with(hold)
        return Self(command, changes: [CacheKey(all: .wallet)]) { try $0[0].word() }
    }
}

extension Command<WalletInfo> {
    /// `WALLET.INFO`: shows a wallet.
    public static func walletInfo(_ wallet: String) -> Self {
        Self(Request("WALLET.INFO", .readOnly).with(wallet), cacheKey: CacheKey(.wallet, wallet)) {
            try WalletInfo($0)
        }
    }
}

extension Command<Page<Posting>> {
    /// `WALLET.HISTORY`: lists a wallet's postings from the store, newest first.
    public static func walletHistory(
        _ wallet: String, cursor: String? = nil, count: Int? = nil
    ) -> Self {
        let command = Request("WALLET.HISTORY", .readOnly).with(wallet)
        return page(command, cursor: cursor, count: count) { try Posting($0) }
    }

    /// Lists a wallet's postings from the store, oldest first, beginning with a day in a time zone.
    ///
    /// - Parameter day: such as `2030-01-31`.
    public static func walletStatement(
        _ wallet: String, from day: String, zone: String, cursor: String? = nil, count: Int? = nil
    ) -> Self {
        let command = Request("WALLET.STATEMENT", .readOnly).with(wallet).with("FROM").with(day)
            .with("ZONE").with(zone)
        return page(command, cursor: cursor, count: count) { try Posting($0) }
    }
}

/// The result of a transfer.
public struct Transfer: Hashable, Sendable {
    public typealias Outcome = Word<Transfer>

    public let outcome: Outcome
    /// The balance of the wallet that pays.
    public let balanceFen: Int64
    /// The id of its postings. Nil without `details`, and if no money moved.
    public let id: String?

    init(_ reply: Reply) throws {
        outcome = try reply[0].word()
        balanceFen = try reply[1].integer()
        id = try reply[2].optional?.text()
    }
}

extension Word<Transfer> {
    public static let transferred = Self("transferred")
    public static let repeated = Self("repeat")
    public static let insufficient = Self("insufficient")
}

/// The result of setting money aside.
public struct Hold: Hashable, Sendable {
    public typealias Outcome = Word<Hold>

    public let outcome: Outcome
    /// Nil if the balance was insufficient.
    public let id: String?
    /// Nil without `details`. After `repeated`, the hold may have been captured.
    public let state: HoldInfo.State?

    init(_ reply: Reply) throws {
        outcome = try reply[0].word()
        id = try reply[1].optional?.text()
        state = try reply[2].optional?.word()
    }
}

extension Word<Hold> {
    public static let held = Self("held")
    public static let repeated = Self("repeat")
    /// The hold of this request was voided or has expired, so nothing is held.
    public static let ended = Self("ended")
    public static let insufficient = Self("insufficient")
}

/// The result of capturing or voiding a hold. It is the opposite one if that came first.
public typealias SettleOutcome = Word<SettleWords>
/// The vocabulary of `SettleOutcome`.
public enum SettleWords {}

extension Word<SettleWords> {
    public static let captured = Self("captured")
    public static let voided = Self("voided")
    /// The same was done earlier, perhaps by an earlier attempt of this call.
    public static let repeated = Self("repeat")
}

/// A wallet's money.
public struct WalletInfo: Hashable, Sendable {
    /// The money that can be spent.
    public let balanceFen: Int64
    /// The money in holds, which is not part of the balance.
    public let heldFen: Int64
    /// The complete reply, for the fields that have no property.
    public let reply: Reply

    /// True while the wallet, or every wallet, is frozen.
    public var isFrozen: Bool { reply["frozen"].optional != nil }
    /// What the wallet owes from reversals and from its provider's refunds.
    public var debtFen: Int64 { (try? reply["debt"].integer()) ?? 0 }

    init(_ reply: Reply) throws {
        balanceFen = try reply["balance"].integer()
        heldFen = try reply["held"].integer()
        self.reply = reply
    }
}

/// One line of a wallet's history.
public struct Posting: Hashable, Sendable {
    public let transfer: String
    /// The other wallet.
    public let peer: String
    /// Negative if this wallet paid.
    public let fen: Int64
    public let kind: String
    public let memo: String?
    public let timeMs: Int64

    init(_ reply: Reply) throws {
        transfer = try reply["transfer"].text()
        peer = try reply["peer"].text()
        fen = try reply["fen"].integer()
        kind = try reply["kind"].text()
        memo = try reply["memo"].optional?.text()
        timeMs = try reply["at"].integer()
    }
}
