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
        self =
            [.paused, .account, .stopped, .resolving].first { $0.stored == text } ?? .other(text)
    }

    /// The form in journals and snapshots, which must never change.
    var stored: String {
        switch self {
        case .paused: "new payouts and refunds are paused; see the open cases"
        case .account: "the provider rejects the merchant's account; see the open cases"
        case .stopped: "its wallet is frozen or in debt"
        case .resolving: "it is not sent for now, so that an operator can resolve it"
        case .other(let text): text
        }
    }

    /// What replies and cases show. Change a wording here, and not in `stored`.
    public var message: String { stored }
}
