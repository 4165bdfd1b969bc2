extension Orders {
    /// Deletes an account's addresses, cart and texts in disputes. Its orders stay, for the books.
    ///
    /// - Throws: status 409 while an order, a dispute or a refund of the account is open.
    static func erase(account id: Int64, in db: any Connection) throws {
        let open = try Order.all(
            where: """
                (buyer_id = \(id) OR seller_id = \(id)) AND (dispute_state IN ('open', 'refunding')
                  OR refunding_fen > 0 OR rejected_fen > 0
                  OR state NOT IN ('completed', 'cancelled', 'expired')) LIMIT 1
                """, in: db)
        if let order = open.first {
            throw Problem.conflict(
                "open-orders", "order \(order.id) is still open; finish it first")
        }
        let owed = try Refunds.withheld(from: id, in: db)
        guard owed == 0 else {
            throw Problem.conflict("open-orders", "the account owes \(owed) fen for refunds")
        }
        let bought: SQL = "SELECT id FROM market_orders WHERE buyer_id = \(id)"
        let sold: SQL = "SELECT id FROM market_orders WHERE seller_id = \(id)"
        let statements: [SQL] = [
            "UPDATE market_order_details SET address = NULL, tracking = NULL WHERE detail_order IN (\(bought))",
            "UPDATE market_disputes SET reason = '', return_tracking = NULL WHERE dispute_order IN (\(bought))",
            "UPDATE market_disputes SET seller_reply = NULL, return_address = NULL WHERE dispute_order IN (\(sold))",
            "DELETE FROM market_order_payments WHERE paid_order IN (\(bought))",
            "DELETE FROM market_addresses WHERE account_id = \(id)",
            "DELETE FROM market_cart WHERE buyer_id = \(id)",
            "DELETE FROM market_cart_goods WHERE buyer_id = \(id)",
        ]
        for statement in statements { try db.execute(statement) }
    }
}
