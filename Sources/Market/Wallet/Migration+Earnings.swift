extension Migration {
    /// Settlement of sales and gifts, regional wallets, and top-ups that were made for an order.
    static let earnings = Migration(
        18,
        [
            // A day is counted from 1970 in UTC, on the edge's clock.
            .table(
                "market_gift_days",
                """
                host_id BIGINT NOT NULL, day_number BIGINT NOT NULL, given_fen BIGINT NOT NULL,
                reversed_fen BIGINT NOT NULL, PRIMARY KEY (host_id, day_number)
                """),
            .index("market_orders_changed", on: "market_orders", "seller_id, changed_ms"),
            .column("wallet_region", on: "market_accounts", "VARCHAR(24)"),
            .column("order_id", on: "market_payments", "BIGINT"),
        ])
}
