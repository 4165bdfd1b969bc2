import EdgeLedger
import EdgeStores
import EdgeTypes

extension StoreHistory {
    /// When an order was placed, and its id. An empty id is before all orders of that time.
    package typealias OrderPosition = (atMs: Int64, id: String)

    /// The positions of some SKUs' orders, the newest first. O(SKUs × (log n + `limit`)).
    ///
    /// Each state has its own range of an index. Ties are read apart, so that no engine scans them.
    func orderPositions(
        ofSKUs skus: [String], state: String? = nil, after: OrderPosition, limit: Int
    ) throws -> [OrderPosition] {
        let states = state.map { [$0] } ?? OrderState.allCases.map(\.word)
        func read(_ rest: String, _ values: [SQLValue]) throws -> [OrderPosition] {
            let tail = [.integer(after.atMs)] + values + [SQLValue.integer(Int64(limit))]
            return try fetch(
                "SELECT reserved_at, order_id FROM orders\(engine.using(index: "orders_by_sale")) "
                    + "WHERE sku = ? AND state = ? AND reserved_at \(rest) order_id DESC LIMIT ?",
                each: skus.flatMap { sku in states.map { [SQLValue.text(sku), .text($0)] + tail } }
            ) { ($0.integer(0), $0.text(1)) }
        }
        var found = try read("< ? ORDER BY reserved_at DESC,", [])
        if !after.id.isEmpty {
            found += try read("= ? AND order_id < ? ORDER BY", [.text(after.id)])
        }
        return Array(found.sorted { $0 > $1 }.prefix(limit))
    }

    /// The orders at some positions, the newest first.
    func orders(at positions: [OrderPosition]) throws -> [StoredOrder] {
        var found: [StoredOrder] = []
        try engine.read(
            StoreTable.orders.select + engine.byKey, where: "order_id",
            in: positions.map { .text($0.id) }
        ) { found.append(try LedgerTables.storedOrder($0, hasCart: false)) }
        return found.sorted {
            ($0.record.reservedMs, $0.record.order.rawValue)
                > ($1.record.reservedMs, $1.record.order.rawValue)
        }
    }

    /// Some of the orders that have this note, the newest first. O(log n + `limit`).
    package func orders(noted note: OrderNote, limit: Int) throws -> [StoredOrder] {
        let positions: [OrderPosition] = try fetch(
            "SELECT reserved_at, order_id FROM orders\(engine.using(index: "orders_by_note")) "
                + "WHERE note = ? LIMIT ?", [.text(note.text), .integer(Int64(limit))]
        ) { ($0.integer(0), $0.text(1)) }
        return try orders(at: positions)
    }

    /// The payments of orders and the providers' payments that have this id. O(providers × log n).
    package func payments(withID id: String) throws -> [Value] {
        func value(_ row: any SQLRow) -> Value {
            let texts = ["provider", "order", "wallet", "outcome"].enumerated().map {
                column, name in
                Value.Field(name, row.textOrNil(column).map { .text($0) } ?? .null)
            }
            return .map(
                texts + [
                    .init("fen", .integer(row.integer(4))), .init("at", .integer(row.integer(5))),
                ])
        }
        guard id.allSatisfy(\.isASCII) else { return [] }
        var found = try fetch(
            "SELECT NULL, order_id, NULL, outcome, fen, at FROM payments WHERE payment = ? LIMIT 100",
            [.text(id)], value)
        var provider = ""
        let following =
            "SELECT provider FROM provider_payments WHERE provider > ? ORDER BY 1 LIMIT 1"
        while let next = try fetch(following, [.text(provider)], { $0.text(0) }).first {
            provider = next
            found += try fetch(
                "SELECT provider, order_id, wallet, NULL, fen, received_at FROM provider_payments "
                    + "WHERE provider = ? AND payment = ?", [.text(provider), .text(id)], value)
        }
        return found
    }
}
