import EdgeMachine
import EdgeTypes

/// Decides who gives money back. The entry says so, since neither memory nor the store could later.
extension PoolMachine {
    /// The entry of a payment that buys nothing.
    func stated(_ refused: PaymentRefused, _ request: Request, _ log: borrowing ShardLog) -> Entry {
        var refused = refused
        refused.isOwed = isOwed(request, log)
        return .paymentRefused(refused)
    }

    /// Call it once the wallets have cleared the refund.
    func stated(_ refund: OrderRefunded, _ request: Request, _ log: borrowing ShardLog)
        -> OrderRefunded
    {
        var refund = refund
        if refund.settles == nil { refund.isOwed = isOwed(request, log) }
        return refund
    }

    /// The team owes the money unless the cashier sends it, or a wallet has just secured it.
    private func isOwed(_ request: Request, _ log: borrowing ShardLog) -> Bool? {
        guard log.spoken >= 27 else { return nil }
        let isSecured = resumed?.ticket == request.ticket && resumed?.verdict == .secured
        return !request.isCashiers && !isSecured
    }
}
