/// The commands that a listener runs itself, because they take several steps or read the store.
///
/// A `CommandSpec` names its case, and the server has one exhaustive switch over them.
public enum ListenerCommand: Sendable {
    case rainTop, rainEntries, stockEntries, rainShares, stockShares
    case giftSend
    /// Any of the commands of payments, refunds and payouts.
    case cashier
    /// Any of the commands about an order's money.
    case order
    case walletHistory, walletFind, walletHoldInfo, walletStatement, walletReverse, walletFrozen
    /// Any of the commands of consumer groups.
    case events
}
