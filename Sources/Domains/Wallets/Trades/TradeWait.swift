/// Why an open trade does not go on. It is still tried again.
public enum TradeWait: Equatable, Sendable {
    /// A pause holds it back. The pause has one case for all such trades.
    case paused
    /// The provider rejects the merchant's account, which has one case for all such trades.
    case account
    /// Its wallet is frozen or in debt.
    case stopped
    /// It is not sent, so that an operator can resolve it.
    case resolving
    // None of the next six has a case of its own.
    /// Its attempt has failed while the account seemed at fault. The fault may be its own, so the
    /// trades that have not been tried go first.
    case retry
    /// The account cannot cover a payout of this amount. The payout keeps its place in its line.
    case funds
    /// Another refund of its payment has just been sent, or is ahead of it.
    case payment
    /// An operator has frozen the wallet of a payout.
    case frozen
    /// It has been rejected, and cannot fail while an earlier attempt may still reach the provider.
    case earlierAttempt
    /// A query about it has failed. If the next one fails too, it is stuck.
    case unanswered
    /// The provider rejects its payee, and not the account. The payee has one case for all such
    /// payouts.
    case payee
    /// It is older than the trades that the provider's queries find, so only the bills can tell.
    case tooOld
    /// No query can tell, and its `actor` has found that it was not paid. A second person must agree.
    case secondPerson
    /// A cause that is only shown to an operator.
    case other(String)

    /// Nil for an empty text.
    public init?(other text: String) {
        guard !text.isEmpty else { return nil }
        self = .other(text)
    }

    /// Decodes the stored form.
    init?(stored text: String) {
        guard !text.isEmpty else { return nil }
        let known: [Self] = [
            .paused, .account, .stopped, .resolving, .retry, .funds, .payment, .frozen,
            .earlierAttempt, .unanswered, .payee, .tooOld, .secondPerson,
        ]
        self = known.first { $0.stored == text } ?? .other(text)
    }

    /// The form in journals and snapshots, which must never change.
    var stored: String {
        switch self {
        case .paused: "new payouts and refunds are paused; see the open cases"
        case .account: "the provider rejects the merchant's account; see the open cases"
        case .stopped: "its wallet is frozen or in debt"
        case .resolving: "it is not sent for now, so that an operator can resolve it"
        case .retry: "it is sent again after the trades that have not been tried"
        case .funds: "it waits for the account's money or quota; see the open cases"
        case .payment: "it waits for an earlier refund of its payment"
        case .frozen: "its wallet is frozen"
        case .earlierAttempt: "an earlier attempt may still reach the provider"
        case .unanswered: "the provider gives no reply to the last query"
        case .payee: "the provider does not go on with this payee's payouts"
        case .tooOld: "it is too old for the provider's queries; look for it on the bills"
        case .secondPerson: "one person has found it unpaid; a second must resolve it as failed"
        case .other(let text): text
        }
    }

    /// What replies and cases show. Change a wording here, and not in `stored`.
    public var message: String {
        self == .frozen ? Self.stopped.stored : self == .retry ? Self.account.stored : stored
    }

    /// True if an operator has to look at this one trade.
    var needsCase: Bool {
        switch self {
        case .stopped, .resolving, .tooOld, .secondPerson, .other: true
        case .paused, .account, .retry, .funds, .payment, .frozen, .earlierAttempt, .unanswered,
            .payee:
            false
        }
    }
}
