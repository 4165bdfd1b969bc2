import EdgeTypes

extension Entry {
    /// True if its event has `owedFen`, which only the store can tell for an entry of protocol 26.
    var lacksOwed: Bool {
        switch self {
        case .orderRefunded(let refund): refund.settles == nil && refund.isOwed == nil
        case .paymentRefused(let refused): refused.isOwed == nil
        default: false
        }
    }
}
