/// A step of an order that `hasOwnBooks`, which its shard takes when it reads the order.
///
/// The shard asks the wallets' rules, and carries out what they decide from its memory. It replies
/// with the order and its books. If the rules have rejected the step or need more, the listener asks
/// the same rules about that reply.
public enum OrderStep: Sendable {
    /// `ORDER.PRICE`. Without `goodsFen`, the goods cost the quantity times the SKU's price.
    case price(
        payee: WalletName, fee: WalletFee?, goodsFen: Fen?, shippingFen: Fen, discountFen: Fen)
    /// Adds an encoded payment, or an account whose reference is claimed, if it fits the order.
    case add(record: [UInt8])
    /// Buys a reserved order of this amount with the money of a receipt or a charge. `record` is that
    /// source encoded, or empty. A receipt there also ends the payment that it names.
    case pay(source: Text64, Fen, record: [UInt8])
    /// `ORDER.COMPLETE`.
    case complete
    /// Once the shard has taken it on, it has a reply of its own.
    case refund(RefundStep)
}
