import EdgeTypes

/// Money of an order about which a loss has left two shards in disagreement.
public struct LostOrder: Equatable, Sendable {
    public enum Kind: String, Sendable {
        /// The order counts the money, and the payer's shard has lost its debit.
        case debit
        /// The money has moved, and the order has lost that, or is lost itself.
        case entry
        /// The order counts a provider's payment whose receipt is lost.
        case receipt
        /// A priced order's receipt counts refunds that the order has lost.
        case refund
    }

    public var kind = Kind.entry
    public var order = ""
    /// The id of the trade or the hold that it concerns; empty if there is none.
    public var about = ""
    /// Empty for a buyer whose wallet no record names.
    public var payer = ""
    public var payee = ""
    public var fen: Fen = 0
    /// What the payee has of `fen` at the cost of the loss wallet.
    public var coveredFen: Fen = 0
    public var provider = Trade.ownProvider
    /// The provider's id of a lost receipt; empty if no record has it.
    public var transaction = ""

    /// True if the nodes can settle it without a decision.
    public var mendsItself: Bool {
        kind == .receipt || kind == .refund
            || (kind == .entry
                && (payer == WalletName.loss.description || Trade.kind(ofID: about) == .refund))
    }

    var isInEscrow: Bool { payee == OrderAccount.escrow(of: order) }

    /// What its case says. It names no wallet, since those may be a user's.
    var reason: String {
        let role = payer.isEmpty ? "user" : payer.prefix { $0 != ":" }
        switch kind {
        case .debit:
            return
                "the order counts \(fen) fen whose debit of a \(role)'s wallet was lost; book it "
                + "to take them from that wallet, or dismiss it to leave them to external:loss"
        case .receipt:
            return "the receipt of the order's payment was lost, and is being fetched again"
        case .refund:
            return "refunds of \(fen) fen were lost, and are being fetched from the provider again"
        case .entry where mendsItself:
            return "\(fen) fen of the order are being put right after a loss"
        case .entry:
            return
                "\(fen) fen have moved for the order, which has lost that; book it to return them "
                + "to their payer or to a WALLET, or dismiss it "
                + (isInEscrow
                    ? "to write them off" : "if they are to stay, as after a repeated call")
        }
    }
}

/// The case of a `LostOrder`. It holds a purchase, and a priced order whose debit is lost.
public struct LossCase: TradeRecord {
    public static let kinds = [Trade.Kind.case]
    public var stored: Trade
    public var lost = LostOrder()
    /// The decision: the wallet that pays a lost debit, or that gets the money of a lost entry.
    public var chosen = ""
    public var note = ""

    public init(stored: Trade) { self.stored = stored }

    public init(id: String, _ lost: LostOrder) {
        self.init(id: id, provider: lost.provider, fen: lost.fen, state: .open)
        (self.lost, stored.reason) = (lost, lost.reason)
    }

    /// What a dismissal chooses: the loss wallet bears a debit, an escrow's money is written off, and
    /// any other stays where it is.
    public var dismissal: String {
        if lost.kind == .debit { return WalletName.loss.description }
        return lost.kind != .receipt && lost.isInEscrow ? Trade.writeOffWallet : lost.payee
    }

    public var isDismissed: Bool { !chosen.isEmpty && chosen == dismissal }
}
