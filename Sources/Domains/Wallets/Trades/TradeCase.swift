import EdgeMachine
import EdgeTypes

/// The problem of a `CashierCase`: why money cannot be booked, or does not move.
///
/// A case about a trade is opened and closed by that trade's shard, in the same step as the change
/// that causes it. The cashier opens the others.
public enum TradeCase: String, CaseIterable, Sendable {
    // About a trade.
    case suspense
    case noReply = "no-reply"
    case waiting, overdue
    // About a provider's fact.
    case unknownPayment = "unknown-payment"
    case noWallet = "no-wallet"
    /// The refund may have been recorded by hand, or a program may be about to record it.
    case maybeRecorded = "maybe-recorded"
    /// A transfer may record a refund that was booked on the provider's word. Or such a refund may
    /// have paid a rejected one that is about to be paid again.
    case maybeTwice = "maybe-twice"
    /// The books and the provider disagree about an amount or an outcome.
    case conflict
    // About an account.
    case bill, paused
    /// The provider rejects the merchant, and not only one trade.
    case account
    /// The provider keeps rejecting one payee's payouts.
    case payee

    // About orders.
    /// See `ClearingCase`.
    case unassigned
    /// The provider has rejected a refund, so the buyer is still owed its amount.
    case rejected
    /// See `LossCase`.
    case lost

    /// A payee has one day to confirm a payout, and a refund to a bank card takes up to three.
    private static let mostAgeMs: [Trade.Kind: Int64] = [
        .payment: 6 * 3_600_000, .receipt: 3_600_000, .payout: 26 * 3_600_000,
        .refund: 74 * 3_600_000, .charge: 3_600_000, .repayment: 75 * 3_600_000,
    ]

    public var followsTrade: Bool { [.suspense, .noReply, .waiting, .overdue].contains(self) }

    /// What an operator can do.
    public var action: String {
        switch self {
        case .suspense: "refund or settle the receipt"
        case .noReply: "look the trade up at the provider, and resolve it"
        case .waiting: "remove the cause, or resolve the trade; the nodes keep trying"
        case .overdue: "check the trade, and whether its wallet is frozen"
        case .unknownPayment: "book it if the payment is this cluster's, or dismiss it"
        case .noWallet: "book it with the wallet that pays, or dismiss it"
        case .maybeRecorded: "book it, or dismiss it if the books have it already"
        case .maybeTwice:
            "reverse the transfer if it records this refund, and dismiss it; "
                + "if it names a rejected refund, dismiss it only if that is still unpaid"
        case .conflict: "correct the books with a transfer, and dismiss it"
        case .bill: "book the bill if all its lines are this cluster's, or dismiss it"
        case .paused: "book the bills if this is the live cluster, or dismiss it to release now"
        case .account: "correct the account at the provider; the next success closes the case"
        case .payee:
            "have the payee mend their account; or resolve each payout as failed, "
                + "or close one that the provider has"
        case .unassigned: "book it with its ORDERS or FROM a wallet, or dismiss it to write it off"
        case .rejected:
            "retry it, book it to the buyer's WALLET or with the TRANSACTION that you have paid, "
                + "or dismiss it to waive the refund"
        case .lost:
            "find out what the buyer has paid and got; then book it or dismiss it, as its reason says"
        }
    }

    /// The case that a trade needs at this time, and its reason.
    static func of(_ trade: Trade, nowMs: UnixMs) -> (problem: TradeCase, reason: String)? {
        if trade.state == .suspense { return (.suspense, trade.reason) }
        guard trade.isOpen, trade.kind != .case, trade.waiting != .paused else { return nil }
        if trade.isInLine { return nil }
        if trade.state == .stuck { return (.noReply, "the provider gives no reply about it") }
        let repayment = Repayment(trade)
        if repayment?.isOwed == true { return (.rejected, reason(ofRejection: trade.reason)) }
        if let wait = trade.waiting, wait.needsCase { return (.waiting, wait.message) }
        if trade.waiting == .frozen { return nil }
        // A payout may have waited in its line for days.
        let sentMs = trade.kind == .payout ? trade.sentMs : 0
        let sinceMs = max(trade.createdMs, repayment?.decidedMs ?? 0, sentMs)
        guard let mostMs = mostAgeMs[trade.kind], nowMs - sinceMs > mostMs else {
            return nil
        }
        return (.overdue, "the \(trade.kind) has not ended within \(mostMs / 3_600_000) h")
    }

    public static func reason(ofRejection cause: String) -> String {
        "the provider has rejected the refund: \(cause)"
    }

    /// The id of the case about a trade. Both are on the same shard.
    public static func id(about trade: String) -> String {
        Trade.Kind.case.letter + trade.dropFirst()
    }

    static let replyKeys = WalletReplies.tradeCase.fields.map(\.name)

    /// One page of the open cases, and the first row of the next.
    public static func query(from cursor: String, count: Int) -> RowQuery {
        open(.case, from: cursor, limit: count + 1)
    }

    /// The open trades of a kind, in the order of their ids.
    public static func open(_ kind: Trade.Kind, from cursor: String = "", limit: Int) -> RowQuery {
        RowQuery(
            Trade.table,
            where: [
                ("state", .equal, .text(Trade.State.open.rawValue)),
                ("id", .atLeast, .text(max(cursor, kind.letter))),
                ("id", .below, .text(kind.letter + "g")),
            ], order: "id", isDescending: false, limit: limit)
    }
}
