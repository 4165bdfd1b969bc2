import EdgeMemory
import EdgeTypes
import Wallets

/// Where the records of an order are. Those of an order that releases up to 0.8.0 have numbered are
/// not on its shard, and have hashes as their ids.
extension Cashier {
    /// True if the order's shard has its records, and so can take an `OrderStep`.
    static func takesSteps(_ order: OrderID) -> Bool { order.hasOwnBooks }

    /// The id of a priced order's `OrderAccount`.
    public func accountID(of order: OrderID) -> String {
        order.hasOwnBooks ? OrderAccount.id(of: order) : id(.order, of: order.text)
    }

    func accountID(of order: String) -> String {
        Self.order(order).map(accountID) ?? id(.order, of: order)
    }

    /// The id of the `NameClaim` that a receipt adds before it pays a plain order.
    func claimID(of transaction: String, for order: OrderID) -> String {
        let escrow = order.hasOwnBooks ? OrderAccount.escrow(of: order.text) : ""
        return id(.claim, [order.text, transaction], payer: escrow)
    }

    /// Those of an earlier order are on the shard of the fee's wallet.
    func feeSharesID(of order: String, in wallet: String) -> String {
        if let id = Self.order(order), id.hasOwnBooks { return FeeShares.id(of: id) }
        return id(.claim, ["fee shares", order], payer: wallet)
    }

    /// The only order of a payment, if that takes steps. The payment is on its shard then.
    static func ownOrder(among orders: [String]) -> String? {
        orders.count == 1 && order(orders[0])?.hasOwnBooks == true ? orders[0] : nil
    }
}

extension Clerk {
    /// A request with the id that its repayment has, or is to get.
    ///
    /// An earlier order's repayment has the hash of a long request id, and so has its refund at a
    /// provider. The order knows only the shortened id, which counts where its own shard pays.
    ///
    /// - Parameter long: the request id as the caller gave it.
    func request(_ given: RefundRequest, as long: String, of order: OrderID) throws -> RefundRequest
    {
        guard !order.hasOwnBooks, long != given.name, try load(given.id) == nil else {
            return given
        }
        var earlier = given
        earlier.id = cashier.id(.repayment, of: order.text, long)
        if try load(earlier.id) != nil { return earlier }
        guard !given.onlyRecords else { return given }
        return switch try history(of: order.text).source {
        case .purchase, .outside: given
        case .unpaid, .paying, .charge, .receipt, .lost: earlier
        }
    }
}
