public import EdgeMachine
public import EdgeTypes

/// An argument of a `PoolCommand`: its type, and its names and help at each entrance.
public struct PoolArgument: Sendable {
    /// How a value is read, and which field of `PoolArguments` gets it. RESP, the admin API and the
    /// command line each have one switch over these types, and none over commands.
    public enum ValueType: Hashable, Sendable {
        /// The id of a rain or a SKU.
        case pool
        case order
        case user
        case region
        /// A request id, of which only the hash is kept. The admin API takes it from the body, or
        /// from the header `Idempotency-Key`.
        case request(isHeader: Bool)
        /// A request id that is kept as text.
        case refundID
        case payment
        case wallet, feeWallet
        /// - Parameter inAdminAPI: a wider range leaves the check to the draft or the shard.
        case count(
            PoolArguments.Number, ClosedRange<Int64>, inAdminAPI: ClosedRange<Int64> = 0 ... .max)
        /// An amount of money. The admin API leaves `least` to the draft.
        case fen(PoolArguments.Number, least: Int64 = 0)
        /// A duration of whole seconds, up to the longest hold.
        case seconds(PoolArguments.Number)
        case opens, closes
        /// A count, or `auto`.
        case slices
        case seed
        /// Regions with their weights.
        case regions
        case cursor
        case tiers
        /// A token's tag, or the id of a room or a group, as the value of this option.
        case tag(PoolOption), name(PoolOption)
        case note
        /// The SKUs of a cart, with their quantities.
        case items
        /// An amount for each of those.
        case amounts
        /// The id of a cart that is not the command's subject.
        case otherCart
        /// What a back end says that its user is.
        case tags
        case choice(PoolArguments.Choice)
    }

    public let type: ValueType
    /// The argument in RESP and in the manual.
    public private(set) var spec: CommandSpec.Argument
    /// Its name in the admin API, on the command line and in a pool file.
    public let key: String
    /// Its help on the command line and in OpenAPI.
    public private(set) var help: String
    /// In a replacement, the option that `clearingWord` removes; otherwise nil.
    private(set) var clears: PoolOption?

    /// - Parameter manual: the default and the meaning, for the manual's table of options.
    init(
        _ name: String, _ type: ValueType, _ form: CommandSpec.Argument.Form = .positional,
        value: String? = nil, key: String? = nil, help: String = "",
        manual: (default: String, help: String)? = nil
    ) {
        self.type = type
        self.key = key ?? name
        self.help = help
        spec = CommandSpec.Argument(
            name, Self.kind(of: type), form, value: value, default: manual?.default,
            help: manual?.help ?? "")
    }

    private static func kind(of type: ValueType) -> CommandSpec.Argument.Kind {
        switch type {
        case .pool, .region, .name: .id
        case .tiers, .tag, .note, .items, .amounts, .otherCart, .tags: .text
        case .user: .user
        case .request, .refundID: .request
        case .count(_, let range, _): .number(UInt64(range.lowerBound)...UInt64(range.upperBound))
        case .choice(let choice): .choice(choice.words)
        case .order, .payment, .wallet, .feeWallet, .fen, .seconds, .opens, .closes, .slices, .seed,
            .regions,
            .cursor:
            .text
        }
    }

    /// Changes how the manual and `COMMAND DOCS` show the value, but not how it is read.
    func shown(as kind: CommandSpec.Argument.Kind) -> Self {
        var argument = self
        argument.spec.kind = kind
        return argument
    }
}

// MARK: Arguments of many commands

extension PoolArgument {
    private static let retryHelp = "An id that you choose, so that a retry is not applied twice."

    static let rain = Self("id", .pool)
    static let sku = Self("sku", .pool)
    /// A SKU in a subcommand that rains have too.
    static let stockID = Self("sku", .pool, key: "id")
    static let order = Self("order", .order)
    static let user = Self("user", .user)
    static let region = Self("region", .region, .option, value: "r")
    static let walletRegion = Self(
        "wallet_region", .region, .option, value: "r", help: "The region of the user's wallet.")
    static let tags = Self(
        "tags", .tags, .option, value: "a,b", help: "The user's tags, or - for none.",
        manual: (
            "none",
            "The user's tags, or `-` for none. A pool with "
                + "[`REQUIRE` or `EXCLUDE`](../guides/Access.md#who-may-win) needs it."
        ))
    static let idempotencyKey = Self("request", .request(isHeader: true), help: retryHelp)

    static func request(_ form: CommandSpec.Argument.Form = .positional) -> Self {
        Self("request", .request(isHeader: false), form, help: retryHelp)
    }
}

// MARK: Operators' commands

extension PoolArgument {
    static let units = ValueType.count(.count, 1...Limits.unitsPerPool)

    private static let creationID = Self(
        "request", .request(isHeader: false), .option, value: "id",
        help: "An id that you choose, so that a retry succeeds even if the pool has closed since.",
        manual: ("none", "An id by which a retry gets `OK` even if the pool has closed since."))

    static func creation(of family: PoolFamily) -> [Self] {
        let id: Self = family == .rain ? .rain : .sku
        return [id] + OptionDeclaration.all(of: family).map(\.argument) + [creationID]
    }

    /// The arguments of a creation that a replacement may change.
    static func corrections(of family: PoolFamily) -> [Self] {
        OptionDeclaration.all(of: family).filter { $0.replacement != .keeps }.map { declared in
            var option = declared.argument
            (option.spec.form, option.spec.defaultValue) = (.option, "unchanged")
            guard declared.replacement == .removes else { return option }
            option.help += " \(clearingWord) removes it."
            option.clears = declared.option
            return option
        }
    }

    /// The value with which a replacement leaves an option out.
    public static let clearingWord = "none"

    static let terms = OptionDeclaration.terms.map(\.argument)

    static let offer: [Self] = [
        Self(
            "price", .fen(.fen), .option, value: "fen",
            help: "The price of one unit in new orders: whole fen, or yuan such as ¥199.00.",
            manual: ("unchanged", "The price of a unit in new orders.")),
        Self(
            "hold", .seconds(.holdMs), .option, value: "seconds",
            help: "How long new orders hold their units: 15m, or seconds.",
            manual: ("unchanged", "How long new orders hold their units.")),
    ]

    static let listing: [Self] = [
        Self("cursor", .cursor, .option, value: "c"),
        Self("count", .count(.page, 1...1_000), .option, value: "n"),
        Self("state", .choice(.state), .option, value: "s", help: "Only those in this state.")
            .shown(as: .text),
    ]

    static let resolution = Self("resolution", .choice(.resolution))
    static let addedUnits = Self("n", units, key: "units", help: "The number of units to add.")
    static let withdrawnUnits = Self(
        "n", .count(.count, 1...Limits.unitsPerPool, inAdminAPI: 1...Limits.unitsPerPool),
        key: "units", help: "The most units to take out.")
    static let pending = Self(
        "pending", .choice(.flag), .option, help: "yes: take the rest as orders free their units.",
        manual: ("`no`", "`yes`: the rest is taken as orders free their units."))
}

// MARK: Orders

extension PoolArgument {
    static let quantity = Self("qty", .count(.count, 1...Int64(Limits.unitsPerOrder)))
    static let payment = Self(
        "payment", .payment, help: "The payment's id, which recognises a retry.")
    static let paidFen = Self(
        "fen", .fen(.fen), .optional,
        help: "The amount, to check against the order: whole fen, or yuan such as ¥19.90.")
    static let chargedFen = Self(
        "charged", .fen(.chargedFen), .option, value: "fen",
        help: "What the buyer really paid you, with postage and coupons.",
        manual: ("quantity × price", "What the buyer really paid you, with postage and coupons."))
    static let note = Self(
        "note", .note, .option, value: "text", help: "Your text, for the store and the event.",
        manual: ("none", "Up to 256 bytes for the order's row and its `order.reserved` event."))
    static let seenPrice = Self(
        "price", .fen(.fen), .option, value: "fen",
        manual: (
            "any", "The price of a unit that the user has seen. Another gives the outcome `price`."
        ))
    static let cart = Self("cart", .order)
    static let cartItems = Self(
        "lines", .items, value: "sku=qty,…", help: "The SKUs and their quantities: tea=2,cup=1.")
    static let seenTotal = Self(
        "total", .fen(.fen), .option, value: "fen", help: "The total that the user has seen.",
        manual: ("any", "The total that the user has seen. Another gives the outcome `price`."))
    static let dueAmounts = Self(
        "due", .amounts, .option, value: "fen,…",
        help: "What the buyer pays for each line, with its coupon and postage: 10000,5000.",
        manual: (
            "none",
            "What the buyer pays for each line, with its coupon and postage. "
                + "A SKU without `PRICE` needs it."
        ))
    static let replacedCart = Self(
        "replaces", .otherCart, .option, value: "cart",
        help: "The user's unpaid cart, whose units and expiry this one takes over.",
        manual: ("none", "The user's unpaid cart, whose units and expiry this one takes over."))
    static let cartCharge = Self(
        "charged", .fen(.chargedFen), .option, value: "fen", help: chargedFen.help,
        manual: (
            "the sum of `DUE`, or the total",
            "What the buyer really paid. Without `DUE`, it is divided among the lines by their worth."
        ))
    static let unpaid = Self(
        "unpaid", .choice(.flag), .option, help: "no: do not count it towards the group's UNPAID.",
        manual: ("`yes`", "`no`: it does not count towards the group's `UNPAID`."))
    static let payee = Self(
        "wallet", .wallet, .option, value: "to",
        help: "Pay from the buyer's wallet into this one, such as merchant:7.")
    static let feeWallet = Self(
        "fee", .feeWallet, .option, value: "wallet",
        help: "The wallet to which the paid wallet passes on a fee.")
    static let feePoints = Self(
        "points", .count(.count, WalletFee.pointsRange, inAdminAPI: WalletFee.pointsRange), .second,
        value: "basis-points", help: "The fee, in 10,000ths of the amount.")
    static let addedSeconds = Self(
        "seconds", .seconds(.holdMs), help: "The time to add: 5m, or seconds.")
    static let refundID = Self("request", .refundID, help: "Recognises a retry.")
    static let refundedFen = Self(
        "fen", .fen(.fen), help: "The amount: whole fen, or yuan such as ¥19.90.")
    static let restock = Self(
        "restock", .count(.count, 0...Int64(Limits.unitsPerOrder)), .option, value: "n",
        help: "Units to put back on the shelf.")
    static let duePayment = Self(
        "payment", .payment, .option, value: "id",
        help: "The payment to give back; by default, the one that bought the order.")
}
