import EdgeLedger
import EdgeMachine
import EdgeTypes
import JSON
import Pools

/// What an order's events say besides their entry.
package struct OrderFacts: Hashable, Sendable {
    package var sku: Text64
    package var user: String
    package var quantity: UInt32
    /// The total of its refunds, including the entry's own.
    package var refundedFen: Fen
    package var cart: Cart?

    package init(sku: Text64, user: String, quantity: UInt32, refundedFen: Fen, cart: Cart?) {
        (self.sku, self.cart) = (sku, cart)
        self.user = user
        self.quantity = quantity
        self.refundedFen = refundedFen
    }
}

/// Makes the event of an entry. The store and the ring both use it, so an event has one text.
///
/// The store takes a subject's facts from its row, and the ring from the shard's memory.
package struct EventMaker: Sendable {
    /// What an entry of the pools is about.
    package enum Subject {
        case order(OrderID)
        case pool(PoolKey)
        /// The entry has all facts of its event.
        case inEntry
    }

    /// The types that entries of the pools have. All others come from the records of domains.
    package static let poolTypes: [EventType] = [
        .rainClaimed, .orderReserved, .orderPaid, .orderCancelled, .orderExpired, .orderRefunded,
        .refundDue, .refundSettled, .stockWithdrawn, .rainClosed, .stockRefilled, .stockResolved,
        .rainResolved,
    ]

    /// Gives wins their keys and events their source; nil where rows must stay as in schema 18.
    package let installation: Installation?
    package let source: String?

    package init(_ installation: Installation?) {
        self.installation = installation
        source = installation.flatMap { $0.isInSource ? $0.source : nil }
    }

    /// The event that an entry may have, unless it is a claim or a record. Only a rain's closing has one.
    package static func outline(of entry: Entry) -> (type: EventType, subject: Subject)? {
        switch entry {
        case .orderReserved(let reserved, _): (.orderReserved, .order(reserved.order))
        case .orderPaid(let paid): (.orderPaid, .order(paid.order))
        case .orderCancelled(let order, _), .orderWithdrawn(let order):
            (.orderCancelled, .order(order))
        case .orderExpired(let order): (.orderExpired, .order(order))
        case .orderRefunded(let refund):
            (refund.settles == nil ? .orderRefunded : .refundSettled, .order(refund.order))
        case .paymentRefused(let refused): (.refundDue, .order(refused.order))
        case .stockWithdrawn(let step) where step.units > 0 && step.stamp != nil:
            (.stockWithdrawn, .pool(step.pool))
        case .poolClosed(let key): (.rainClosed, .pool(key))
        default: entry.unitsEvent.map { ($0.type, .inEntry) }
        }
    }

    /// Nil in a load test.
    package func event(of entry: Entry, _ header: EntryHeader) -> EventRow? {
        guard let (type, subject, data) = entry.unitsEvent else {
            preconditionFailure("the entry lacks facts of its event")
        }
        if LoadTestID.matches(subject) { return nil }
        var row = EventRow(type, subject, header, data: data)
        row.source = source
        return row
    }

    /// - Parameter facts: nil if the order's row has been exported.
    /// - Returns: nil in a load test.
    package func event(of entry: Entry, _ header: EntryHeader, order facts: OrderFacts?)
        -> EventRow?
    {
        guard case (var type, .order(let order))? = Self.outline(of: entry) else {
            preconditionFailure("not an entry of an order")
        }
        if let facts, LoadTestID.matches(facts.sku) { return nil }
        // Without its order, a settlement cannot say what it settles.
        if facts == nil, type == .refundSettled { type = .orderRefunded }
        let id = Text64(OrderIDText.text(order))
        return row(type, id, header) { json in
            json.add("order", id)
            if let facts {
                json.add("sku", facts.sku)
                json.add("user", facts.user)
                // An erasure empties the note only if it follows the user directly.
                if case .orderReserved(_, let note?) = entry { json.add("note", note.text) }
                json.add("qty", facts.quantity)
                if let cart = facts.cart {
                    json.add("cart", OrderIDText.text(cart.id))
                    json.add("lines", Int64(cart.count))
                }
            }
            Self.addFields(of: entry, facts, to: &json)
        }
    }

    private static func addFields(of entry: Entry, _ facts: OrderFacts?, to json: inout JSONObject)
    {
        switch entry {
        case .orderReserved(let reserved, _):
            json.add("price", reserved.priceFen)
            json.add("expiresAt", reserved.expiresMs)
            if let trace = reserved.trace { json.add("traceparent", trace.description) }
        case .orderPaid(let paid):
            json.add("payment", paid.payment)
            json.add("fen", paid.amountFen)
            json.add("late", flag: paid.late)
        case .orderWithdrawn: json.add("expired", flag: true)
        case .paymentRefused(let refused):
            json.add("payment", refused.payment)
            json.add("fen", refused.amountFen)
            json.addOwed(refused.amountFen, if: refused.isOwed)
        case .orderRefunded(let refund):
            json.add("request", refund.request)
            if let due = refund.settles, facts != nil {
                json.add("payment", due.payment)
                json.add("fen", refund.amountFen)
                json.add("dueFen", due.dueFen)
            } else {
                json.add("fen", refund.amountFen)
                json.add("restocked", refund.restock)
                if let facts { json.add("refundedFen", facts.refundedFen) }
                // A settlement reports money that has gone back already.
                json.addOwed(refund.amountFen, if: refund.settles == nil ? refund.isOwed : false)
            }
        default: break
        }
    }

    /// Nil if the entry has no event in a pool of this family, and in a load test.
    package func event(
        of entry: Entry, _ header: EntryHeader, pool name: Text64, _ family: PoolFamily
    )
        -> EventRow?
    {
        guard let type = Self.outline(of: entry)?.type, !LoadTestID.matches(name) else {
            return nil
        }
        if type == .rainClosed, family != .rain { return nil }
        return row(type, name, header) { json in
            if family == .rain { json.add("rain", name) } else { json.add("sku", name) }
            if case .stockWithdrawn(let step) = entry {
                json.add("units", step.units)
                json.add("pending", step.pendingUnits)
            }
        }
    }

    /// Nil if the record has no event, and in a load test.
    package func event(of output: Projection.Output, _ header: EntryHeader) -> EventRow? {
        guard let (type, subject, _) = output.event, !LoadTestID.isSubject(subject, of: type),
            var event = EventRow(output, header)
        else { return nil }
        if output.precedesClaim, let id = installation?.id {
            let key = JSONObject.text { Self.addKey(id, header.id + 1, header.timeMs, to: &$0) }
            event.data = event.data.dropLast() + "," + key.dropFirst()
        }
        event.source = source
        return event
    }

    /// - Parameter installation: the id in the win's key; nil for a claim that was stored without one.
    package func win(
        _ grantID: Int64, at timeMs: UnixMs, rain: Text64, user: String, packet: Int64, fen: Fen,
        isOwed: Bool, installation: Int64?
    ) -> EventRow {
        let header = EntryHeader(
            shard: EntryID.shard(of: grantID), epoch: 0, sequence: EntryID.sequence(of: grantID),
            timeMs: timeMs)
        return row(.rainClaimed, rain, header) { json in
            json.add("rain", rain)
            json.add("user", user)
            json.add("packet", packet)
            json.add("fen", fen)
            if let installation { Self.addKey(installation, grantID, timeMs, to: &json) }
            json.addOwed(fen, if: isOwed)
        }
    }

    private static func addKey(
        _ installation: Int64, _ grantID: Int64, _ timeMs: UnixMs, to json: inout JSONObject
    ) {
        let key = Installation.grantKey(
            installation: installation, grantID: grantID, grantedMs: timeMs)
        json.add("grantKey", key)
    }

    private func row(
        _ type: EventType, _ subject: Text64, _ header: EntryHeader,
        data: (inout JSONObject) -> Void
    ) -> EventRow {
        var row = EventRow(
            type, subject, header, data: JSONObject.text(lineFeed: .hexadecimal, data))
        row.source = source
        return row
    }
}

extension JSONObject {
    fileprivate mutating func addOwed(_ fen: Fen, if isOwed: Bool?) {
        if let isOwed { add("owedFen", isOwed ? fen : 0) }
    }

    fileprivate mutating func add(_ key: StaticString, _ text: Text64) {
        text.withBytes { add(key, text: $0) }
    }
}
