extension Orders {
    /// What a step must know beyond the order's state, and what a checkout's key was used for.
    static let stepsMigration = Migration(
        28,
        [
            .column("has_case", on: "market_orders", "INT NOT NULL DEFAULT 0"),
            .column("rejected_fen", on: "market_orders", "BIGINT NOT NULL DEFAULT 0"),
            .column("kept_shipping", on: "market_orders", "BIGINT NOT NULL DEFAULT 0"),
            .column("exported_revision", on: "market_orders", "VARCHAR(16)"),
            .column("lines_digest", on: "market_checkouts", "CHAR(64)"),
        ])

    /// The clocks after a sale, returns, evidence and sellers' own refunds.
    static let afterSaleMigration = Migration(
        23,
        [
            .column("ship_by_ms", on: "market_orders", "BIGINT"),
            .column("wake_ms", on: "market_orders", "BIGINT"),
            .column("held_for", on: "market_orders", "VARCHAR(16)"),
            .column("held_ms", on: "market_orders", "BIGINT"),
            .column("address_changes", on: "market_orders", "INT NOT NULL DEFAULT 0"),
            .column("is_excused", on: "market_orders", "INT NOT NULL DEFAULT 0"),
            .index("market_orders_wake", on: "market_orders", "state, wake_ms"),
            .index("market_orders_held", on: "market_orders", "state, held_for"),
            .index("market_order_details_tracking", on: "market_order_details", "tracking"),
            .index("market_accounts_operator", on: "market_accounts", "is_operator"),
            .column("asked_fen", on: "market_disputes", "BIGINT"),
            .column("wants_return", on: "market_disputes", "INT NOT NULL DEFAULT 0"),
            .column("return_address", on: "market_disputes", "TEXT"),
            .column("return_carrier", on: "market_disputes", "VARCHAR(40)"),
            .column("return_tracking", on: "market_disputes", "VARCHAR(64)"),
            .column("due_stage", on: "market_disputes", "VARCHAR(16)"),
            .column("stage_due_ms", on: "market_disputes", "BIGINT"),
            .column("escalated_ms", on: "market_disputes", "BIGINT"),
            .column("return_changes", on: "market_disputes", "INT NOT NULL DEFAULT 0"),
            .column("earlier_fen", on: "market_disputes", "BIGINT NOT NULL DEFAULT 0"),
            .column("closed_by", on: "market_disputes", "VARCHAR(16)"),
            .table(
                "market_evidence",
                """
                id ID, order_id BIGINT NOT NULL, owner_id BIGINT NOT NULL, photo CHAR(32) NOT NULL,
                created_ms BIGINT NOT NULL
                """),
            .index("market_evidence_order", on: "market_evidence", "order_id"),
            .index("market_evidence_owner", on: "market_evidence", "owner_id"),
            .table(
                "market_seller_refunds",
                """
                id ID, order_id BIGINT NOT NULL, key_digest CHAR(64) NOT NULL, fen BIGINT NOT NULL,
                state VARCHAR(16) NOT NULL, created_ms BIGINT NOT NULL
                """),
            .index(
                "market_seller_refunds_key", on: "market_seller_refunds", "order_id, key_digest",
                unique: true),
        ])

    /// Orders whose money is in escrow on the edge, and the payments that were started for them.
    static let escrowMigration = Migration(
        20,
        [
            .column("may_be_paid", on: "market_orders", "INT NOT NULL DEFAULT 0"),
            .column("paid_by", on: "market_orders", "VARCHAR(64)"),
            .column("refunded_fen", on: "market_orders", "BIGINT NOT NULL DEFAULT 0"),
            .column("refunding_fen", on: "market_orders", "BIGINT NOT NULL DEFAULT 0"),
            .index("market_refund_transfers_order", on: "market_refund_transfers", "order_id"),
            .table(
                "market_order_payments",
                """
                paid_order BIGINT NOT NULL, payment_id BIGINT NOT NULL,
                PRIMARY KEY (paid_order, payment_id)
                """),
        ])

    /// The tables of goods, sales, disputes and payments.
    static let goodsMigration = Migration(
        16,
        [
            .table(
                "market_products",
                """
                id ID, seller_id BIGINT NOT NULL, state VARCHAR(16) NOT NULL,
                version BIGINT NOT NULL DEFAULT 1, title VARCHAR(120) NOT NULL,
                description TEXT NOT NULL, photos TEXT NOT NULL, price BIGINT NOT NULL,
                units BIGINT NOT NULL, created_ms BIGINT NOT NULL
                """),
            .index("market_products_seller", on: "market_products", "seller_id, id"),
            .table(
                "market_sales",
                """
                id ID, seller_id BIGINT NOT NULL, product_id BIGINT, listing_id BIGINT,
                item_version BIGINT NOT NULL, offer_id BIGINT, room VARCHAR(64),
                title VARCHAR(120) NOT NULL, photo VARCHAR(64), price BIGINT NOT NULL,
                list_price BIGINT NOT NULL, deposit BIGINT NOT NULL, units BIGINT NOT NULL,
                per_buyer BIGINT NOT NULL, state VARCHAR(16) NOT NULL, opens_ms BIGINT,
                closes_ms BIGINT, is_announced INT NOT NULL DEFAULT 0, created_ms BIGINT NOT NULL
                """),
            .index("market_sales_seller", on: "market_sales", "seller_id, id"),
            .index("market_sales_product", on: "market_sales", "product_id"),
            .index("market_sales_listing", on: "market_sales", "listing_id"),
            .index("market_sales_offer", on: "market_sales", "offer_id"),
            .index("market_sales_room", on: "market_sales", "room"),
            .index("market_sales_state", on: "market_sales", "state, id"),
            .table(
                "market_order_details",
                """
                detail_order BIGINT PRIMARY KEY, sale_id BIGINT, product_id BIGINT, item MEDIUMTEXT,
                address TEXT, carrier VARCHAR(40), tracking VARCHAR(64)
                """),
            .index("market_order_details_sale", on: "market_order_details", "sale_id"),
            .table(
                "market_addresses",
                """
                id ID, account_id BIGINT NOT NULL, name VARCHAR(40) NOT NULL,
                phone VARCHAR(24) NOT NULL, region VARCHAR(80) NOT NULL, street VARCHAR(200) NOT NULL
                """),
            .index("market_addresses_account", on: "market_addresses", "account_id"),
            .table(
                "market_disputes",
                """
                dispute_order BIGINT PRIMARY KEY, dispute_kind VARCHAR(16) NOT NULL,
                dispute_state VARCHAR(16) NOT NULL, dispute_round BIGINT NOT NULL,
                reason TEXT NOT NULL, seller_reply TEXT, verdict TEXT, refund BIGINT,
                decided_by BIGINT, disputed_ms BIGINT NOT NULL
                """),
            .index("market_disputes_state", on: "market_disputes", "dispute_state"),
            .table(
                "market_refund_transfers",
                """
                id ID, order_id BIGINT NOT NULL, payer VARCHAR(64) NOT NULL,
                payee VARCHAR(64) NOT NULL, fen BIGINT NOT NULL, request VARCHAR(64) NOT NULL,
                hold_id VARCHAR(64), is_done INT NOT NULL DEFAULT 0
                """),
            .index(
                "market_refund_transfers_payer", on: "market_refund_transfers", "payer, is_done"),
            .table(
                "market_payments",
                """
                id ID, account_id BIGINT NOT NULL, key_digest CHAR(64) NOT NULL,
                kind VARCHAR(16) NOT NULL, provider VARCHAR(64) NOT NULL, wallet VARCHAR(64) NOT NULL,
                fen BIGINT NOT NULL, target VARCHAR(64) NOT NULL, holder VARCHAR(40),
                request VARCHAR(32) NOT NULL, edge_id VARCHAR(64) UNIQUE, state VARCHAR(16) NOT NULL,
                created_ms BIGINT NOT NULL
                """),
            .index(
                "market_payments_key", on: "market_payments", "account_id, key_digest", unique: true
            ),
        ])
}
