/// Orders of one user that are reserved, paid, cancelled and expired together. Their numbers are
/// consecutive, and the cart's id is that of the first.
public struct Cart: RandomAccessCollection, Hashable, Sendable {
    public let id: OrderID
    public let endIndex: Int

    public init(id: OrderID, lines: Int) {
        precondition((1...Limits.cartLines).contains(lines))
        (self.id, endIndex) = (id, lines)
    }

    public var startIndex: Int { 0 }

    public subscript(line: Int) -> OrderID { OrderID(rawValue: id.rawValue &+ UInt64(line)) }
}

/// An order's place in its cart.
public struct CartLine: BitwiseCopyable, Hashable, Sendable {
    public let index: UInt8
    /// The number of the cart's lines.
    public let count: UInt8

    /// - Returns: nil if no cart has such a line.
    public init?(_ index: some BinaryInteger, of count: some BinaryInteger) {
        guard index >= 0, index < count, count <= Limits.cartLines else { return nil }
        (self.index, self.count) = (UInt8(index), UInt8(count))
    }

    /// The cart of the order that has this place.
    public func cart(of order: OrderID) -> Cart {
        Cart(id: OrderID(rawValue: order.rawValue &- UInt64(index)), lines: Int(count))
    }
}

/// The units of one SKU that a cart asks for.
public struct CartItem: Hashable, Sendable {
    public let sku: Text64
    public let pool: PoolKey
    public let quantity: UInt32
    /// What the buyer pays for the line. Either all lines of a cart have it, or none.
    public var dueFen: Fen?

    public init(sku: Text64, pool: PoolKey, quantity: UInt32, dueFen: Fen? = nil) {
        (self.sku, self.pool, self.quantity, self.dueFen) = (sku, pool, quantity, dueFen)
    }
}

/// A limit on what one user may take. A cart's reply names the one that it would exceed.
public enum UserLimit: String, Sendable {
    /// The `LIMIT` of a SKU, and the one that the SKUs of a `PRODUCT` share.
    case limit, product
    /// The limits of a group.
    case wins, unpaid, fen
}

/// What only some reservations have. A grab has only `tags`.
public struct ReserveOptions: Hashable, Sendable {
    public var note: OrderNote?
    /// The price that the user has seen: of one unit, or of a whole cart.
    public var priceFen: Fen?
    /// A cart's lines, each with another SKU; empty for a single order.
    public var items: [CartItem]
    /// The unpaid cart whose place this cart takes.
    public var replaces: OrderID?
    /// Nil if the back end has not said what its user is.
    public var tags: UserTags?

    public var hasDue: Bool { items.first?.dueFen != nil }

    /// - Returns: nil if the reservation has none of them.
    @inlinable
    public init?(
        note: OrderNote? = nil, priceFen: Fen? = nil, items: [CartItem] = [],
        replaces: OrderID? = nil, tags: UserTags? = nil
    ) {
        guard note != nil || priceFen != nil || !items.isEmpty || tags != nil else { return nil }
        (self.note, self.priceFen, self.items) = (note, priceFen, items)
        (self.replaces, self.tags) = (replaces, tags)
    }
}
