import EdgeMemory
public import EdgeTypes

/// The replies about a cart, whether memory or the store has it.
public enum CartAnswers {
    /// `[outcome, cart, expires-ms, fen, orders, sku]`
    public static func reservation(
        _ outcome: String, _ cart: Cart?, lines: [OrderID]? = nil, timeMs: UnixMs, fen: Fen,
        sku: Text64?
    ) -> Value {
        .array([
            .text(outcome), cart.map { .text($0.id.text) } ?? .null, .integer(timeMs),
            .integer(fen), .array((lines ?? cart.map { Array($0) } ?? []).map { .text($0.text) }),
            sku.map { .text($0.description) } ?? .null,
        ])
    }

    /// The outcome `limit`. Its `orders` has the order in the way, and its `sku` names the limit.
    public static func limit(_ name: String, obstacle: OrderID?) -> Value {
        let orders: [Value] = obstacle.map { [.text($0.text)] } ?? []
        return .array([
            .text("limit"), .null, .integer(0), .integer(0), .array(orders), .text(name),
        ])
    }

    /// What a cart's lines cost together; nil if it has no `DUE`.
    static func sum(_ dueFen: [Fen?]) -> Fen? {
        dueFen.contains(nil) ? nil : dueFen.reduce(0) { $0 &+ ($1 ?? 0) }
    }

    /// Why a new payment of a cart with `DUE` is rejected.
    public static func otherSum(_ cart: OrderID, _ chargedFen: Fen, dueFen: Fen) -> String {
        "payment of \(chargedFen) fen does not match the \(dueFen) fen due on cart \(cart.text), "
            + "which is the sum of its DUE; nothing was recorded"
    }

    public static func info(_ cart: Cart, _ lines: [OrderSummary]) -> Value {
        precondition(lines.count == cart.count)
        func sum(_ amount: (OrderSummary) -> Fen) -> Fen { lines.reduce(0) { $0 &+ amount($1) } }
        let (fen, chargedFen) = (
            sum(\.listedFen), sum { $0.payment.isEmpty ? $0.listedFen : $0.paidFen }
        )
        let state = lines.first { $0.state != .refunded }?.state ?? .refunded
        var fields: [Value.Field] = [
            .init("cart", .text(cart.id.text)),
            .init("state", .text(state.word)),
            .init("user", .text(lines[0].user)),
            .init("fen", .integer(fen)),
            .init("expires", .integer(lines.map(\.expiresMs).min() ?? 0)),
            .init("payment", lines[0].payment.isEmpty ? .null : .text(lines[0].payment)),
            .init("refunded", .integer(sum(\.refundedFen))),
            .init("due", .array(lines.flatMap(\.due).map(\.value))),
            .init("orders", .array(lines.map { .map($0.fields) })),
        ]
        if chargedFen != fen { fields.append(.init("charged", .integer(chargedFen))) }
        if let payableFen = Self.sum(lines.map(\.payableFen)) {
            fields.append(.init("payable", .integer(payableFen)))
        }
        return .map(fields)
    }

    /// The error for an id that is no cart's.
    ///
    /// - Parameter cart: the cart that has an order with this id.
    public static func missing(_ id: OrderID, in cart: Cart?, isOrder: Bool) -> String {
        if let cart, cart.id != id {
            return "\(id.text) is a line of cart \(cart.id.text); give that id"
        }
        return isOrder && cart == nil
            ? "order \(id.text) is in no cart; use the commands of orders" : "no such cart"
    }

    /// Stands for a cart's lines in `Request.quantity`, so that the store can recognise a retry.
    public static func fingerprint(_ lines: [(pool: PoolKey, quantity: UInt32, dueFen: Fen?)])
        -> Int64
    {
        let hash = lines.reduce(UInt64(0)) { hash, line in
            let next = Hash64.keyed(
                UInt64(line.quantity), salt: Hash64.keyed(line.pool.rawValue, salt: hash))
            return line.dueFen.map { Hash64.keyed(UInt64(bitPattern: $0), salt: next) } ?? next
        }
        return Int64(bitPattern: hash)
    }
}
