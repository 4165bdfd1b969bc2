import EdgeLedger
import MySQLClient

extension MySQLTable {
    /// The tables that grow with the traffic, each with the column of its key that spreads its rows.
    ///
    /// Postings go by transfer and not by wallet, because the platform's wallet has a posting for
    /// every gift. Rooms' tables do likewise, for one room may have most of the traffic.
    static let partitioned: [String: String] = [
        "claims": "grant_id", "orders": "order_id", "payments": "id", "refunds": "id",
        "stock_movements": "id", "outbox": "entry_id", "log_batches": "last_id",
        "wallets": "wallet", "postings": "transfer", "transfers": "transfer", "gifts": "id",
        "holds": "hold", "purchases": "order_id", "trades": "id", "closing_balances": "wallet",
        "event_users": "entry_id", "draw_entries": "id", "rain_prizes": "packet",
        "draw_packs": "last_id", "request_ids": "request_key", "cart_lines": "order_id",
        "cart_dues": "order_id",
        "inbox_messages": "recipient", "room_messages": "id", "room_events": "position",
        "owed_refunds": "order_id",
    ]

    /// The clause that partitions a table on a distributed engine; nil for a small table.
    static func partitions(of table: StoreTable) -> String? {
        guard let column = partitioned[table.name] else { return nil }
        // An entry's id begins with its shard, so a batch writes only its own shards' partitions.
        let isEntryID =
            table.keyColumns == 1 && table.columns[0].kind == .integer && column != "request_key"
        let method = isEntryID ? "HASH (`\(column)` DIV \(1 << 48))" : "KEY (`\(column)`)"
        return "PARTITION BY \(method) PARTITIONS \(MySQLFlavor.partitions)"
    }
}
