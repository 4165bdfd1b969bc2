import EdgeLedger
import EdgeMemory
import EdgeReconciler
import EdgeStores
import EdgeTypes

extension AuditPass {
    /// Cuts the orders into parts that fit in memory, by the store's own keys.
    func orderParts() throws -> [Range<UInt64>] {
        var cuts: [UInt64] = [0]
        var count = 0
        let beginning = recentMs.map(Beginning.time) ?? .everything
        try read(.orders, "1", from: beginning) { row in
            count += 1
            // A key that is no order id is found when its part is compared.
            guard count > options.ordersAtOnce, let order = OrderIDText.parse(row.text(0)),
                order.rawValue > cuts[cuts.count - 1]
            else { return }
            cuts.append(order.rawValue)
            count = 1
        }
        cuts.append(.max)
        return zip(cuts, cuts.dropFirst()).map { $0..<$1 }
    }

    /// Puts an entry aside for the later parts whose fold needs it.
    func keepForLaterOrders(_ header: EntryHeader, _ entry: Entry) throws {
        guard !laterOrders.isEmpty else { return }
        // Nil for an entry that changes how all orders of a slice count.
        let order: OrderID?
        switch entry {
        case .orderReserved(let reserved, _): order = reserved.order
        case .orderPaid(let paid): order = paid.order
        case .orderCancelled(let id, _), .orderExpired(let id), .orderWithdrawn(let id): order = id
        case .orderExtended(let extended): order = extended.order
        case .orderRefunded(let refund): order = refund.order
        case .paymentRefused(let refused): order = refused.order
        case .sliceReturned(let transfer):
            guard transfer.final else { return }
            order = nil
        case .sliceQuarantined, .sliceResolved: order = nil
        case .claim, .orderNumbersSkipped, .unit, .poolCreated, .poolControlled, .poolFunded,
            .stockWithdrawn, .poolLeased, .poolTookBack, .poolClosed, .poolSoldOut, .poolMoved,
            .poolResolved, .sliceOpened, .sliceControlled, .sliceCredited, .sliceArchived,
            .retirement, .record, .branch:
            return
        }
        for (part, entries) in laterOrders where order.map({ part.contains($0.rawValue) }) ?? true {
            try entries.append(header, entry)
        }
    }

    /// Compares the orders of a part, which the fold holds, with the store's rows.
    func compareOrders(_ part: Range<UInt64>) throws {
        var seen = Array(repeating: false, count: fold.orders.count)
        var query = PagedQuery(StoreTable.orders)
        for range in ranges(of: part) {
            let first = range.lowerBound == 0 ? "" : Self.text(range.lowerBound)
            let end = range.upperBound == .max ? "~" : Self.text(range.upperBound)
            query.from = ("order_id >= ?", [.text(first)])
            query.condition = ("order_id < ?", [.text(end)])
            try engine.read(query) { rows in
                let id = rows.text(0)
                guard let order = OrderIDText.parse(id), let index = fold.index(of: order) else {
                    return extraOrder(id, OrderIDText.parse(id))
                }
                seen[index] = true
                report.orders += 1
                compare(fold.orders[index], rows)
            }
        }
        for (index, order) in fold.orders.enumerated() where !seen[index] {
            report.add(
                .orderMissing, "order \(OrderIDText.text(order.order))", "row",
                expected: order.state.word, found: "none")
        }
        fold.checkCarts(&report)
        try compareLines()
    }

    /// Compares the fold's orders that are in carts with `cart_lines` and `cart_dues`.
    private func compareLines() throws {
        let expected = fold.orders.filter { $0.line != nil }
        var stored: [OrderID: CartLine] = [:]
        try engine.read(
            StoreTable.cartLines.select, where: "order_id",
            in: expected.map { .text(OrderIDText.text($0.order)) }
        ) { row in
            guard let order = OrderIDText.parse(row.text(0)) else { return }
            stored[order] = try? LedgerTables.line(of: order, row, at: 1)
        }
        for record in expected where stored[record.order] != record.line {
            report.add(
                .orderDiffers, "order \(OrderIDText.text(record.order))", "cart",
                expected: record.cart.map { OrderIDText.text($0.id) } ?? "",
                found: stored[record.order] == nil ? "none" : "another")
        }
        var dues: [OrderID: Fen] = [:]
        try engine.read(
            StoreTable.cartDues.select, where: "order_id",
            in: expected.map { .text(OrderIDText.text($0.order)) }
        ) { row in
            if let order = OrderIDText.parse(row.text(0)) { dues[order] = row.integer(1) }
        }
        for record in expected where dues[record.order] != record.dueFen {
            report.add(
                .orderDiffers, "order \(OrderIDText.text(record.order))", "due",
                expected: record.dueFen?.description ?? "none",
                found: dues[record.order]?.description ?? "none")
        }
    }

    /// The ids of a part of which something can be said: not those before a shard's journals.
    private func ranges(of part: Range<UInt64>) -> [Range<UInt64>] {
        guard isScoped else { return [part] }
        var firsts: [ShardID: UInt64] = [:]
        for record in fold.orders {
            let id = record.order
            firsts[id.shard] = min(firsts[id.shard] ?? .max, id.rawValue)
        }
        return marks.shards.compactMap { shard -> Range<UInt64>? in
            let least = OrderID(shard: shard, number: 0).rawValue
            guard let first = begunBefore.contains(shard) ? firsts[shard] : least else {
                return nil
            }
            let range = (first..<least + Series.orders.lastNumber + 1).clamped(to: part)
            return range.isEmpty ? nil : range
        }
    }

    private static func text(_ raw: UInt64) -> String {
        OrderIDText.text(OrderID(rawValue: raw))
    }

    private func extraOrder(_ id: String, _ order: OrderID?) {
        if let order, begunBefore.contains(order.shard) {
            report.beyondJournal += 1
            return
        }
        report.add(.orderExtra, "order \(id)", "row", expected: "none", found: "a row")
    }

    private func compare(_ expected: OrderRecord, _ rows: any SQLRow) {
        let id = OrderIDText.text(expected.order)
        var found: OrderRecord
        do {
            found = try LedgerTables.order(rows, hasCart: false).record
            (found.line, found.dueFen) = (expected.line, expected.dueFen)
        } catch {
            report.add(
                .orderDiffers, "order \(id)", "row", expected: "an order", found: "\(error)")
            return
        }
        if found.requestHash == 0 { found.requestHash = expected.requestHash }
        if erasures.explains(
            (found.user, found.userText), expected: (expected.user, expected.userText),
            otherwise: .orderDiffers)
        {
            (found.user, found.userText) = (expected.user, expected.userText)
        }
        guard isSameText(found.userText, expected.userText) else {
            return report.add(
                .orderDiffers, "order \(id)", "user_text",
                expected: expected.userText?.debugDescription ?? "null",
                found: found.userText?.debugDescription ?? "null")
        }
        guard found != expected else { return }
        let fields: [(String, String, String)] = [
            ("state", expected.state.word, found.state.word),
            ("paid_fen", "\(expected.paidFen)", "\(found.paidFen)"),
            ("refunded_fen", "\(expected.refundedFen)", "\(found.refundedFen)"),
            ("price", "\(expected.priceFen)", "\(found.priceFen)"),
            ("qty", "\(expected.quantity)", "\(found.quantity)"),
            ("user", "\(expected.user)", "\(found.user)"),
            ("payment", "\(expected.payment)", "\(found.payment)"),
            ("restocked", "\(expected.restocked)", "\(found.restocked)"),
            ("sku", fold.name(expected.pool), fold.name(found.pool)),
            ("reserved_at", "\(expected.reservedMs)", "\(found.reservedMs)"),
            ("expires_at", "\(expected.expiresMs)", "\(found.expiresMs)"),
            ("paid_at", "\(expected.paidMs)", "\(found.paidMs)"),
            ("ended_at", "\(expected.endedMs)", "\(found.endedMs)"),
            ("slice", "\(expected.slice)", "\(found.slice)"),
            ("request_hash", "\(expected.requestHash)", "\(found.requestHash)"),
        ]
        guard let field = fields.first(where: { $0.1 != $0.2 }) else { return }
        report.add(
            .orderDiffers, "order \(id)", field.0, expected: field.1, found: field.2)
    }
}
