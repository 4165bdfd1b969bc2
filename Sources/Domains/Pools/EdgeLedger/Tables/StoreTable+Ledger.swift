/// The tables of pools, and those that record how far the store has the journal.
///
/// Amounts are fen, and times are Unix milliseconds.
extension StoreTable {
    public static let ledger = [
        pools, poolSecrets, rains, stock, slices, claims, orders, payments, refunds, stockMovements,
        archivedSlices, archivedClaims, retiredRains, outbox, watermarks, cursors, logEntries,
        cartLines, cartDues,
    ]

    // MARK: Pools

    /// `key` is the pool's 64-bit hash, as a signed number.
    public static let pools = StoreTable(
        "pools",
        [
            .required("key"), .required("family", .word), .required("name", .id),
            .required("created", .flag), .required("control_version"), .required("opens_at"),
            .required("closes_at"), .required("user_limit"), .required("highest_limit"),
            .required("paused", .flag), .required("closing", .flag), .required("closed", .flag),
            .required("created_at"), .required("closed_at"), .required("created_by", .label),
            .required("funded"), .required("leased"), .required("taken_back"), .required("leases"),
            .required("take_backs"),
        ], indexes: [Index("pools_by_name", ["family", "name"], isUnique: true)])

    /// The seeds of open rains. A seed moves to `rains` when its rain closes.
    public static let poolSecrets = StoreTable(
        "pool_secrets", [.required("key"), .required("seed", .id)])

    public static let rains = StoreTable(
        "rains",
        [
            .required("pool", .id), .required("kind", .word), .required("count"),
            .required("amount"), .required("min_amount"), .required("max_amount"),
            .required("user_limit"), .optional("opens_at"), .optional("closes_at"),
            .required("state", .word), .required("durability", .word), .required("slices"),
            .optional("regions", .text), .required("commitment", .id), .optional("seed", .id),
            .optional("created_at"), .optional("created_by", .label), .optional("closed_at"),
        ],
        indexes: [
            Index("rains_by_age", ["state", "created_at"], schema: 16),
            Index("rains_by_amount", ["state", "amount"], schema: 16),
            Index("rains_by_end", ["closed_at"], schema: 19),
        ])

    public static let stock = StoreTable(
        "stock",
        [
            .required("sku", .id), .required("units"), .required("price"), .required("hold_ms"),
            .required("user_limit"), .optional("opens_at"), .optional("closes_at"),
            .required("state", .word), .required("durability", .word), .required("slices"),
            .optional("regions", .text), .optional("created_at"), .optional("created_by", .label),
            .optional("closed_at"),
        ],
        indexes: [
            Index("stock_by_age", ["state", "created_at"], schema: 16),
            Index("stock_by_price", ["state", "price"], schema: 16),
        ])

    public static let slices = StoreTable(
        "slices", keyColumns: 2,
        [
            .required("pool_key"), .required("slice"), .required("shard"), .required("credited"),
            .required("credits"), .required("returned"), .required("returns"), .required("granted"),
            .required("granted_amount"), .required("pending"), .required("sold"),
            .required("quarantined"), .required("sealed", .flag), .required("retired"),
            .required("lost", .flag),
        ], indexes: [Index("slices_by_shard", ["shard"])])

    // MARK: Claims and orders

    /// Keys ascend within each shard, so an insert touches few pages. An index of users is written
    /// at random places. In SQLite it would cost five times as much as the claim, so SQLite has
    /// `archivedClaims` instead. In MySQL it has no other column, because InnoDB adds the key.
    /// The index of pools ends in the key too, so it grows at one place for each rain and shard.
    ///
    /// `request_hash` is the keyed hash of the request's id, if it had one. A text user has
    /// `user_text`, and `UserText.storedNumber` as `user`. `installation` is part of a win's key. It is
    /// in each row, so that the readers of `v1_claims` need no right on another table.
    public static let claims = StoreTable(
        "claims",
        [
            .required("grant_id"), .required("pool", .id), .required("user", .userNumber),
            .required("packet"), .required("amount"), .required("granted_at"),
            .computed("shard", .smallInteger, as: "grant_id >> 48"),
            .computed("sequence", .integer, as: "grant_id & 281474976710655"),
            .optional("request_hash", schema: 3), .optional("user_text", .userText, schema: 7),
            .optional("installation", schema: 19),
        ],
        indexes: [
            Index("claims_by_user", ["user"], in: .mysql),
            Index("claims_by_pool", ["pool"], schema: 18),
        ])

    /// `request_hash` and `user_text` are as in `claims`. Each index with `state` costs a payment two
    /// more writes, so there is only one.
    public static let orders = StoreTable(
        "orders",
        [
            .required("order_id", .id), .required("sku", .id), .required("slice"),
            .required("user", .userNumber), .required("qty"), .required("price"),
            .required("state", .word), .required("reserved_at"), .required("expires_at"),
            .optional("paid_at"), .optional("ended_at"), .optional("payment", .label),
            .required("paid_fen"), .required("refunded_fen"), .required("restocked"),
            .optional("request_hash", schema: 4), .optional("user_text", .userText, schema: 7),
            .optional("note", .text, schema: 19),
        ],
        indexes: [
            Index("orders_by_user", ["user"]),
            Index("orders_by_time", ["reserved_at"], schema: 19),
            Index("orders_by_sale", ["sku", "state", "reserved_at"], schema: 21),
            Index("orders_by_note", ["note"], schema: 22, omitsNulls: true),
        ])

    /// The orders that are in a cart. The cart's id is that of its first order.
    public static let cartLines = StoreTable(
        "cart_lines", schema: 21,
        [.required("order_id", .id), .required("cart", .id), .required("line_count")])

    /// The lines of the carts that have `DUE`.
    public static let cartDues = StoreTable(
        "cart_dues", schema: 22, [.required("order_id", .id), .required("due")])

    /// `settled_fen` is what has been refunded of a payment that bought nothing.
    public static let payments = StoreTable(
        "payments",
        [
            .required("id"), .required("order_id", .id), .required("payment", .label),
            .required("fen"),
            Column(
                "outcome", .word, words: ["captured": 1, "late": 1, "refund_due": 1, "refunded": 8]),
            .required("at"), Column("settled_fen", .integer, schema: 8, defaultValue: 0),
        ],
        indexes: [
            Index("payments_by_order", ["order_id"]),
            Index("payments_by_id", ["payment"], schema: 16),
            Index("payments_by_time", ["at"], schema: 19),
        ])

    public static let refunds = StoreTable(
        "refunds",
        [
            .required("id"), .required("order_id", .id), .required("request", .label),
            .required("fen"), .required("restocked"), .required("at"),
            .optional("payment", .label, schema: 8),
        ],
        indexes: [
            Index("refunds_by_order", ["order_id"]), Index("refunds_by_time", ["at"], schema: 19),
        ])

    public static let stockMovements = StoreTable(
        "stock_movements",
        [
            .required("id"), .required("sku", .id), .optional("order_id", .id),
            .required("movement", .word), .required("units"), .required("at"),
        ], indexes: [Index("stock_movements_by_sku", ["sku", "at"])])

    // MARK: Archived pools

    /// The slices whose claims are in `archivedClaims`, by their first and last entry.
    public static let archivedSlices = StoreTable(
        "archived_slices", schema: 3, in: .sqlite, [.required("first_id"), .required("last_id")])

    /// An index of claims by user, written for one slice when it leaves the nodes' memory.
    public static let archivedClaims = StoreTable(
        "archived_claims", schema: 3, keyColumns: 3, in: .sqlite,
        [.required("first_id"), .required("user", .userNumber), .required("grant_id")])

    /// The final states of rains that have left the nodes' memory, as journal entries in text.
    public static let retiredRains = StoreTable(
        "retired_rains", schema: 8,
        [.required("entry_id"), .required("pool_key"), .required("record", .ascii)],
        indexes: [Index("retired_rains_by_pool", ["pool_key"])])

    // MARK: Events and progress

    /// Entry ids are in order within each shard. Numbers from the server would not be: of two
    /// nodes, the one with the lower number may commit last. A null `source` stands for `/downpour`.
    /// In MySQL, a store from before schema 20 also has indexes of `id` and `time`, which no query uses.
    public static let outbox = StoreTable(
        "outbox",
        [
            .required("entry_id"), .required("id", .id), .required("type", .label),
            .required("subject", .label), .required("time"), .required("data", .longText),
            .optional("source", .id, schema: 19),
        ])

    public static let watermarks = StoreTable(
        "watermarks",
        [.required("shard"), .required("epoch"), .required("sequence"), .required("time")])

    public static let cursors = StoreTable(
        "cursors", [.required("lane", .longLabel), .required("segment"), .required("offset")])

    /// The store's copy of the entries that are not claims.
    public static let logEntries = StoreTable(
        "log_entries", schema: 9, [.required("last_id"), .required("entries", .longASCII)])
}
