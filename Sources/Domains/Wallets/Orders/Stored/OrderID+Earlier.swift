import EdgeMemory
import EdgeTypes

// What differs for the orders that releases up to 0.8.0 have numbered. Their records are on other
// shards than they are, and their entries have the SKU's price.

extension OrderAccount {
    /// The amount of its payment in the order's entries, to which the entries of refunds add up.
    public var enteredFen: Fen {
        OrderID(text: order)?.hasOwnBooks == true ? fen : terms.listedFen
    }
}

extension OrderSummary {
    /// False if its entries have the id of a refund's record, and not the caller's request id.
    var recordsRequestIDs: Bool { id.hasOwnBooks }

    /// True if the wallets would have forgotten its purchase, since it is refunded in full.
    var mayHaveForgottenPurchase: Bool { !id.hasOwnBooks && state == .refunded && paidFen > 0 }
}
