import EdgeStores

/// What an operator may set about providers' payments.
public struct PaymentOptions: Sendable {
    /// The text of `DOWNPOUR_PAYMENT_PROVIDERS`.
    public var providers: String?
    /// True if a signed callback for an order moves money in the books.
    public var booksOrders = false
    /// Set by the node: the store with which it compares bills, and the restore that it starts from.
    package var store: StoreURL?
    package var restore: RestoredPayments?
    /// Set by the node: the salt for an installation that has none yet.
    package var proposeSalt: @Sendable () -> String = { "" }

    package init() {}
}
