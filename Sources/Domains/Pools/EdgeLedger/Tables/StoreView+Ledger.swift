import EdgeTypes

/// The views of `StoreTable.ledger`. They have the same columns in both databases.
extension StoreView {
    public static let ledger = [
        StoreView("v1_rains", schemas: [2]) { _, _ in "SELECT * FROM rains" },
        StoreView("v1_rain_totals", schemas: [2, 5, 6]) { dialect, _ in
            dialect == .mysql ? mysqlRainTotals : sqliteRainTotals
        },
        StoreView("v1_claims", schemas: [2, 7, 19, 22]) { dialect, schema in
            guard schema < 22 else {
                let isOwed = OwedMoney.ofRain("c.pool", at: "c.granted_at", dialect)
                return """
                    SELECT c.pool, n.`user`, c.packet, c.amount, c.granted_at, c.grant_id, c.shard,
                        c.sequence, c.user_text, \(asciiText(grantKey(dialect, "c."), dialect)) AS grant_key,
                        \(OwedMoney.column("c.amount", if: isOwed))
                    FROM claims c \(numericClaims)
                    WHERE \(LoadTestID.sqlExcluding("c.pool"))
                    """
            }
            return """
                SELECT pool, `user`, packet, amount, granted_at, grant_id, shard,
                    sequence\(userText(schema))\(schema >= 19 ? ", \(grantKey(dialect)) AS grant_key" : "")
                FROM claims
                """
        },
        StoreView("v1_orders", schemas: [2, 7, 19, ScaledAmounts.schema, 22]) { dialect, schema in
            guard schema < ScaledAmounts.schema else {
                let (user, cart, join) =
                    schema >= 22
                    ? ("n.`user`", ", l.cart", " \(numericOrders) \(linesOfOrders)")
                    : ("o.`user`", "", "")
                return ScaledAmounts.orders(
                    """
                    o.order_id, o.sku, \(user), o.qty, o.price, o.qty * o.price AS amount, o.state,
                    o.reserved_at, o.expires_at, o.paid_at, o.ended_at, o.payment,
                    \(ScaledAmounts.paidFen) AS paid_fen, \(ScaledAmounts.refundedFen(dialect)) AS refunded_fen,
                    o.restocked, o.user_text, o.note\(cart)
                    """) + join
            }
            return """
                SELECT order_id, sku, `user`, qty, price, qty * price AS amount, state, reserved_at,
                    expires_at, paid_at, ended_at, payment, paid_fen, refunded_fen,
                    restocked\(userText(schema))\(schema >= 19 ? ", note" : "")
                FROM orders
                """
        },
        StoreView("v1_cart_lines", schemas: [22]) { _, _ in
            """
            SELECT l.order_id, l.cart, l.line_count, d.due
            FROM cart_lines l LEFT JOIN cart_dues d ON d.order_id = l.order_id
            """
        },
        StoreView("v1_stock_totals", schemas: [2, 5, 6, ScaledAmounts.schema]) { dialect, schema in
            let sums = "sku, sum(paid_fen) AS paid_fen, sum(refunded_fen) AS refunded_fen"
            let orders =
                schema < ScaledAmounts.schema
                ? "SELECT \(sums)\n    FROM orders"
                : ScaledAmounts.orders(
                    "sku, sum(\(ScaledAmounts.paidFen)) AS paid_fen, "
                        + "sum(\(ScaledAmounts.refundedFen(dialect))) AS refunded_fen")
            return dialect == .mysql ? mysqlStockTotals(orders) : sqliteStockTotals(orders)
        },
        StoreView("v1_users", schemas: [2, 7, ScaledAmounts.schema, 22]) { dialect, schema in
            // MySQL names a column after its expression, and cannot load a dump with a long name.
            let amounts =
                "\(ScaledAmounts.paidFen) AS paid, \(ScaledAmounts.refundedFen(dialect)) AS refunded"
            func rows(_ user: String, _ condition: String = "") -> String {
                let orders =
                    schema < ScaledAmounts.schema
                    ? "SELECT `user`, 0, 0, 1, paid_fen, refunded_fen\(userText(schema)) FROM orders"
                    : ScaledAmounts.orders("\(user), 0, 0, 1, \(amounts), user_text")
                let isReal = schema < 22 ? "" : " AND " + LoadTestID.sqlExcluding("pool")
                return """
                    SELECT \(user), 1 AS claims, amount AS claimed, 0 AS orders, 0 AS paid,
                        0 AS refunded\(userText(schema))
                    FROM claims\(condition)\(isReal)
                    UNION ALL
                    \(orders)\(condition)
                    """
            }
            // Within a union, a join does not let `WHERE user = 42` use the index either.
            let null = dialect == .mysql ? "CAST(NULL AS UNSIGNED)" : "NULL"
            let all =
                schema < 22
                ? rows("`user`")
                : rows("`user`", " WHERE user_text IS NULL") + "\nUNION ALL\n"
                    + rows(null, " WHERE user_text IS NOT NULL")
            return """
                SELECT `user`, sum(claims) AS claims, sum(claimed) AS claimed_amount,
                    sum(orders) AS orders, sum(paid) AS paid_fen,
                    sum(refunded) AS refunded_fen\(userText(schema))
                FROM (
                    \(all)
                )\(dialect == .mysql ? " a" : "")
                GROUP BY `user`\(userText(schema))
                """
        },
        StoreView("v1_payments", schemas: [2, 8, ScaledAmounts.schema, 22]) { _, schema in
            if schema >= ScaledAmounts.schema {
                return ScaledAmounts.payments(isOwed: schema < 22 ? nil : OwedMoney.ofPayment)
            }
            let more = schema >= 8 ? ", settled_fen" : ""
            return "SELECT order_id, payment, fen, outcome, at\(more) FROM payments"
        },
        StoreView("v1_refunds", schemas: [2, 8, ScaledAmounts.schema, 22]) { dialect, schema in
            if schema >= ScaledAmounts.schema {
                return ScaledAmounts.refunds(
                    isOwed: schema < 22 ? nil : OwedMoney.ofRefund(dialect))
            }
            let more = schema >= 8 ? ", payment" : ""
            return "SELECT order_id, request, fen, restocked, at\(more) FROM refunds"
        },
        StoreView("v1_stock_movements", schemas: [2]) { _, _ in
            """
            SELECT id, sku, order_id, movement, units,
                CASE movement WHEN 'reserved' THEN -units WHEN 'paid_late' THEN -units
                    WHEN 'paid' THEN 0 ELSE units END AS available_change,
                at
            FROM stock_movements
            """
        },
        StoreView("v1_events", schemas: [2, 19, 22]) { dialect, schema in
            let source = schema >= 19 ? "coalesce(`source`, '/downpour')" : "'/downpour'"
            // MariaDB finds no collation for an object of mixed texts, unless one of them names it.
            let type = schema >= 22 && dialect == .mysql ? "type COLLATE utf8mb4_bin" : "type"
            return """
                SELECT entry_id, json_object(
                    'specversion', '1.0', 'id', id, 'source', \(source), 'type', \(type),
                    'subject', subject, 'time', \(dialect == .mysql ? mysqlTime : sqliteTime),
                    'datacontenttype', 'application/json',
                    'data', \(dialect == .mysql ? "json_extract(data, '$')" : "json(data)")) AS event
                FROM outbox
                """
        },
    ]

    private static func userText(_ schema: Int) -> String { schema >= 7 ? ", user_text" : "" }

    // A text user's row has a hash as its `user`, which looks like another user's id. So the views take
    // that column from `n`: the same row, if its user is numeric. A CASE would keep `WHERE user = 42`
    // from using the index.

    private static let numericClaims =
        "LEFT JOIN claims n ON n.grant_id = c.grant_id AND n.user_text IS NULL"
    private static let numericOrders =
        "LEFT JOIN orders n ON n.order_id = o.order_id AND n.user_text IS NULL"
    private static let linesOfOrders = "LEFT JOIN cart_lines l ON l.order_id = o.order_id"

    /// As `Installation.grantKey`; null for a claim without an installation.
    ///
    /// - Parameter row: the prefix of the claim's columns.
    private static func grantKey(_ dialect: Dialects, _ row: String = "") -> String {
        let (first, second) = ("\(row)installation + \(row)granted_at", "\(row)grant_id")
        return dialect == .mysql
            ? "lower(concat(hex(\(first)), lpad(hex(\(second)), 16, '0')))"
            : "CASE WHEN \(row)installation IS NOT NULL "
                + "THEN printf('%016x%016x', \(first), \(second)) END"
    }

    private static let sqliteTime = "strftime('%Y-%m-%dT%H:%M:%fZ', time / 1000.0, 'unixepoch')"

    // This does not depend on the session's time zone.
    private static let mysqlTime = """
        concat(left(date_format(
            timestampadd(MICROSECOND, `time` * 1000, '1970-01-01 00:00:00'),
            '%Y-%m-%dT%H:%i:%s.%f'), 23), 'Z')
        """

    // MARK: Totals

    // Nothing remains of a closed pool: what was left has been returned to its funder.

    private static let sqliteRainTotals = """
        SELECT r.pool, r.state, r.count, r.amount,
            coalesce(sum(s.granted), 0) AS granted,
            coalesce(sum(s.granted_amount), 0) AS granted_amount,
            CASE r.state WHEN 'closed' THEN 0 ELSE
                r.count - coalesce(sum(s.granted + s.quarantined + s.retired), 0)
            END AS remaining,
            CASE r.state WHEN 'closed' THEN 0 ELSE
                r.amount - coalesce(sum(s.granted_amount), 0)
            END AS remaining_amount,
            coalesce(sum(s.quarantined), 0) AS quarantined,
            coalesce(sum(s.retired), 0) AS retired,
            CASE r.state WHEN 'closed' THEN
                r.count - coalesce(sum(s.granted + s.quarantined), 0)
            ELSE coalesce(sum(s.retired), 0) END AS returned,
            CASE r.state WHEN 'closed' THEN
                r.amount - coalesce(sum(s.granted_amount), 0)
            ELSE 0 END AS returned_amount
        FROM rains r
        JOIN pools p ON p.family = 'rain' AND p.name = r.pool
        LEFT JOIN slices s ON s.pool_key = p.key
        GROUP BY r.pool
        """

    private static func sqliteStockTotals(_ orders: String) -> String {
        """
        SELECT k.sku, k.state, k.units, k.price,
            coalesce(s.pending, 0) AS pending, coalesce(s.sold, 0) AS sold,
            CASE k.state WHEN 'closed' THEN 0 ELSE k.units - coalesce(s.used, 0)
            END AS available,
            coalesce(o.paid_fen, 0) AS paid_fen,
            coalesce(o.refunded_fen, 0) AS refunded_fen,
            coalesce(s.quarantined, 0) AS quarantined,
            coalesce(s.retired, 0) AS retired,
            CASE k.state WHEN 'closed' THEN k.units - coalesce(s.used - s.retired, 0)
            ELSE coalesce(s.retired, 0) END AS returned
        FROM stock k
        JOIN pools p ON p.family = 'stock' AND p.name = k.sku
        LEFT JOIN (
            SELECT pool_key, sum(pending) AS pending, sum(sold) AS sold,
                sum(quarantined) AS quarantined, sum(retired) AS retired,
                sum(pending + sold + quarantined + retired) AS used
            FROM slices GROUP BY pool_key
        ) s ON s.pool_key = p.key
        LEFT JOIN (
            \(orders) GROUP BY sku
        ) o ON o.sku = k.sku
        """
    }

    // Slices are summed before the join, which every server's rules for GROUP BY accept.
    private static let mysqlSums = """
        SELECT pool_key, sum(granted) AS granted, sum(granted_amount) AS granted_amount,
            sum(pending) AS pending, sum(sold) AS sold, sum(quarantined) AS quarantined,
            sum(retired) AS retired
        FROM slices GROUP BY pool_key
        """

    private static let mysqlRainTotals = """
        SELECT r.pool, r.state, r.count, r.amount,
            coalesce(s.granted, 0) AS granted,
            coalesce(s.granted_amount, 0) AS granted_amount,
            if(r.state = 'closed', 0,
                r.count - coalesce(s.granted + s.quarantined + s.retired, 0)) AS remaining,
            if(r.state = 'closed', 0,
                r.amount - coalesce(s.granted_amount, 0)) AS remaining_amount,
            coalesce(s.quarantined, 0) AS quarantined,
            coalesce(s.retired, 0) AS retired,
            if(r.state = 'closed',
                r.count - coalesce(s.granted + s.quarantined, 0),
                coalesce(s.retired, 0)) AS returned,
            if(r.state = 'closed',
                r.amount - coalesce(s.granted_amount, 0), 0) AS returned_amount
        FROM rains r
        JOIN pools p ON p.family = 'rain' AND p.name = r.pool
        LEFT JOIN (\(mysqlSums)) s ON s.pool_key = p.`key`
        """

    private static func mysqlStockTotals(_ orders: String) -> String {
        """
        SELECT k.sku, k.state, k.units, k.price,
            coalesce(s.pending, 0) AS pending, coalesce(s.sold, 0) AS sold,
            if(k.state = 'closed', 0,
                k.units - coalesce(s.pending + s.sold + s.quarantined + s.retired, 0)
            ) AS available,
            coalesce(o.paid_fen, 0) AS paid_fen,
            coalesce(o.refunded_fen, 0) AS refunded_fen,
            coalesce(s.quarantined, 0) AS quarantined,
            coalesce(s.retired, 0) AS retired,
            if(k.state = 'closed',
                k.units - coalesce(s.pending + s.sold + s.quarantined, 0),
                coalesce(s.retired, 0)) AS returned
        FROM stock k
        JOIN pools p ON p.family = 'stock' AND p.name = k.sku
        LEFT JOIN (\(mysqlSums)) s ON s.pool_key = p.`key`
        LEFT JOIN (
            \(orders) GROUP BY sku
        ) o ON o.sku = k.sku
        """
    }
}
