extension ProtocolVersion {
    /// Adds `TAGS`, a cart's `DUE` and `REPLACES`, its early asks, and a SKU's `PRODUCT`.
    public static let tagsAndCartTerms: UInt16 = 27
}

extension Payload {
    /// True if a node of 0.9.0 could not read it, or would reject it, even without its tags.
    public var needsCartTerms: Bool {
        switch self {
        case .options(let options, _, _): options.replaces != nil || options.hasDue
        case .definition(let pool, _): !pool.product.isEmpty || pool.units == 0
        default: false
        }
    }
}

extension Request {
    /// True if a node has left out the request's tags, because it did not know yet that the
    /// upgrade is finished. It is stored in `order`, where 0.9.0 takes it for a key without a win.
    public var hasLostTags: Bool { order.rawValue == 1 }

    /// Makes a request readable for 0.9.0. No pool needs tags while such a node may run.
    public mutating func dropTags(from payload: inout Payload?) {
        guard case .options(let given, let user, let trace)? = payload, given.tags != nil else {
            return
        }
        order = OrderID(rawValue: 1)
        if let rest = ReserveOptions(note: given.note, priceFen: given.priceFen, items: given.items)
        {
            payload = .options(rest, user, trace)
        } else {
            payload = user.map { .user($0, trace) } ?? trace.map(Payload.trace)
        }
        if payload == nil { self.payload = -1 }
    }
}
