extension Orders {
    /// What the order desk searches by, the refunds that are stuck, and the `RefundTally`.
    ///
    /// The database computes the recipient's name and phone from the address. So they cost no
    /// statement, and they change and are erased with it, also by a copy of an earlier release.
    static let deskMigration = Migration(
        32,
        [
            .column("unfunded_ms", on: "market_disputes", "BIGINT"),
            .column("rejected_ms", on: "market_orders", "BIGINT"),
            .column(
                "recipient_name", on: "market_order_details",
                computed("TRIM(\(addressField("name")))")),
            .column(
                "recipient_phone", on: "market_order_details",
                computed("+-() ".reduce(addressField("phone")) { "REPLACE(\($0), '\($1)', '')" })),
            .index(
                "market_order_details_name", on: "market_order_details",
                "recipient_name, detail_order"),
            .index(
                "market_order_details_phone", on: "market_order_details",
                "recipient_phone, detail_order"),
            .index(
                "market_order_details_product", on: "market_order_details",
                "product_id, detail_order"),
            .index("market_orders_created", on: "market_orders", "created_ms"),
            .index("market_orders_rejected", on: "market_orders", "rejected_fen"),
            .index(
                "market_disputes_return", on: "market_disputes", "return_tracking, dispute_order"),
            .index("market_accounts_name", on: "market_accounts", "name"),
            .table(
                "market_sale_refunds",
                "sale_id BIGINT PRIMARY KEY, refunded BIGINT NOT NULL, correction BIGINT NOT NULL"),
            .column("is_refund_tallied", on: "market_orders", "INT NOT NULL DEFAULT 0"),
            .column("tallied_refund", on: "market_orders", "BIGINT NOT NULL DEFAULT 0"),
            .column("tallied_correction", on: "market_orders", "BIGINT NOT NULL DEFAULT 0"),
            .index(
                "market_orders_refund_tally", on: "market_orders",
                "is_refund_tallied, refunded_fen"),
        ])

    private static func computed(_ expression: String) -> String {
        "VARCHAR(100) GENERATED ALWAYS AS (\(expression)) VIRTUAL"
    }

    /// A text of the address's JSON, with its escapes. The engines' functions for JSON differ, and
    /// an error in one would fail the payment that stores the address.
    private static func addressField(_ name: String) -> String {
        let label = #""\#(name)":""#
        let rest = "SUBSTR(address, INSTR(address, '\(label)') + \(label.count), 100)"
        return "SUBSTR(\(rest), 1, INSTR(\(rest), '\"') - 1)"
    }
}
