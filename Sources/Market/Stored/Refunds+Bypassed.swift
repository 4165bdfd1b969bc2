extension Refunds {
    /// True if a copy of release 0.2.0 has refunded an order in escrow with a transfer. The
    /// edge does not count that refund, and would return the same money again.
    static func hasBypassedEscrow(_ order: Order, in db: any Connection) throws -> Bool {
        guard order.isInEscrow else { return false }
        return try db.row(
            "SELECT id FROM market_refund_transfers WHERE order_id = \(order.id) AND payer = \(wallet)"
        ) != nil
    }
}
