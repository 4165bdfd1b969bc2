/// An order in one state, from which the explorer starts.
struct OrderScene: CustomStringConvertible {
    var name: String
    /// The moves that bring a reserved order into the state.
    var moves: [OrderMove]
    var isLine = false
    /// True for an order that releases up to 0.8.0 have numbered.
    var isEarlier = false
    var isArchived = false

    var hasDue: Bool { name.hasPrefix("cart with DUE") }

    var description: String {
        name + (isEarlier ? ", of 0.8.0" : "") + (isArchived ? ", archived" : "")
    }

    private static let price = OrderMove.price(hasReference: false)

    /// Each way of paying, with the moves that prepare it and the one that pays.
    static let ways: [(name: String, before: [OrderMove], pay: OrderMove)] = [
        ("wallet", [], .payFromWallet(hasFee: false)),
        ("wallet with a fee", [], .payFromWallet(hasFee: true)),
        ("cashier", ["a", "b"].map { .open($0, isPriced: false) }, .callback("a")),
        ("outside", [], .payOutside),
        ("priced, wallet", [price], .charge("a")),
        (
            "priced, cashier", [price] + ["a", "b"].map { .open($0, isPriced: true) },
            .callback("a")
        ),
        ("priced, outside", [price], .payOutside),
        ("cart", [], .payCart), ("cart with DUE", [], .payCart),
    ]

    private static let unpaid: [Self] = [ways[2], ways[5], ways[7], ways[8]].flatMap { way in
        [
            ("reserved", []), ("expired", [.expire]),
            ("cancelled", [way.pay == .payCart ? .cancelCart : .cancel]),
        ]
        .map { (state: String, moves: [OrderMove]) in
            Self(
                name: "\(way.name), \(state)", moves: way.before + moves,
                isLine: way.pay == .payCart)
        }
    }

    private static let paid: [Self] = ways.flatMap { way in
        var states: [(String, [OrderMove])] = [
            ("paid", []), ("partly refunded", [.refund(.init(id: "first", fen: 67))]),
            ("refunded", [.refund(.init(id: "first"))]),
        ]
        if way.pay == .callback("a") {
            states.append(("owed", [.refund(.init(id: "first", fen: 500, isRejected: true))]))
        }
        if way.before.contains(price), way.pay != .payOutside {
            states += states.map { ("completed, " + $0, [.complete] + $1) }
        }
        return states.map { state, moves in
            Self(
                name: "\(way.name), \(state)", moves: way.before + [way.pay] + moves,
                isLine: way.pay == .payCart)
        }
    }

    /// An unpaid order is archived only once its sale has ended, and carts are later than 0.8.0.
    static let all: [Self] = (unpaid + paid).flatMap { scene in
        let mayBeArchived = !scene.name.hasSuffix("reserved") && !scene.name.hasSuffix("expired")
        return [false, true].filter { !$0 || !scene.isLine }.flatMap { isEarlier in
            [false, true].filter { !$0 || mayBeArchived }.map { isArchived in
                var variant = scene
                (variant.isEarlier, variant.isArchived) = (isEarlier, isArchived)
                return variant
            }
        }
    }

    static func named(_ description: String) -> Self {
        guard let scene = all.first(where: { $0.description == description }) else {
            preconditionFailure("there is no scene '\(description)'")
        }
        return scene
    }
}
