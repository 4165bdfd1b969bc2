public import EdgeMachine
import EdgeTypes

/// The replies of the commands of rains, SKUs and orders.
public enum PoolReplies {
    /// The outcomes of a grab or a reservation that has got nothing.
    public static let misses = [
        "soldout", "early", "paused", "closed", "limit", "lost", "denied", "entered",
    ]
    private static let orderStates = ["reserved", "paid", "cancelled", "expired", "refunded"]
    public static let orderState = ReplyField("state", .word(orderStates))

    static let grab: [ReplyField] = [
        .init("outcome", .word(["granted", "repeat"] + misses)), .integer("fen"),
        .integer("packet").orNull, .integer("at"), .text("prize").orAbsent,
    ]
    static let reservation: [ReplyField] = [
        .init("outcome", .word(["reserved", "repeat"] + misses + ["ended", "price"])),
        .text("order").orNull,
        .integer("expires"), .integer("price").orAbsent,
    ]
    static let cartReservation: [ReplyField] = [
        .outcome(
            "reserved", "repeat", "soldout", "early", "paused", "closed", "limit", "denied",
            "ended", "price"),
        .text("cart").orNull, .integer("expires"), .integer("fen"), .list("orders", of: .text),
        .text("sku").orNull,
    ]
    static let payment = ReplyField.outcome(
        "paid", "repeat", "late", "refund", "insufficient", "returned", "refunded")
    public static let cancellation = ReplyField.outcome("cancelled", "paid", "refunded")
    static let extended = ReplyField("outcome", .word(["extended", "repeat"] + orderStates))

    static let page = ReplyType.row("PoolPage", [.cursor, .list("ids", of: .text)])
    static let orders = ReplyType.list(
        .row("UserOrder", [.text("order"), orderState, .integer("qty"), .integer("expires")]))

    private static let claimList = ReplyType.list(
        .row(
            "Claim", [.integer("packet"), .integer("fen"), .integer("at"), .text("prize").orAbsent])
    )
    private static let storedClaim = ReplyType.row(
        "StoredClaim", [.text("user"), .integer("packet"), .integer("fen"), .integer("at")])
    private static let claimPage = ReplyType.map(
        "ClaimPage",
        [
            .integer("cursor").orNull, .list("claims", of: storedClaim),
            .integer("exported_before").orNull, .list("gaps", of: .text).orAbsent,
        ])
    /// Without a user, the admin API lists a page of all claims.
    static let claims = ReplyType.byFormat(resp: claimList, json: .either(claimList, claimPage))

    public static let order = ReplyType.map(
        "Order",
        [
            .text("order"), orderState, .text("sku"), .text("user"), .integer("qty"),
            .integer("price"), .integer("expires"), .text("payment").orNull, .integer("refunded"),
            .integer("restocked"), due, .integer("charged").orAbsent, .text("cart").orAbsent,
            .integer("payable").orAbsent,
        ])
    static let cart = ReplyType.map(
        "Cart",
        [
            .text("cart"), orderState, .text("user"), .integer("fen"), .integer("expires"),
            .text("payment").orNull, .integer("refunded"), due, .list("orders", of: order),
            .integer("charged").orAbsent, .integer("payable").orAbsent,
        ])
    private static let due = ReplyField.list(
        "due", of: .map("DuePayment", [.text("payment"), .integer("fen")]))

    /// A time that is not set is 0 in RESP, and null in JSON.
    private static let time = ReplyType.byFormat(resp: .integer, json: .orNull(.integer))
    private static let ofPool: [ReplyField] = [
        .text("id"), .text("kind"),
        .word("state", "scheduled", "open", "paused", "closing", "closed"), .integer("pending"),
        .integer("leased"), .integer("returned"), .integer("quarantined"), .integer("limit"),
        .init("opens", time), .init("closes", time), .integer("slices"), .integer("lost"),
        .integer("archived"), .text("durability"), .integer("created"),
        .text("commitment").orAbsent, .text("seed").orNull.orAbsent,
        .integer("seed_chosen").orAbsent, .integer("draw").orAbsent,
        .integer("rounds").orAbsent, .integer("draws_at").orNull.orAbsent,
        .integer("round").orNull.orAbsent, .text("round_state").orNull.orAbsent,
        .integer("entrants").orNull.orAbsent, .integer("salted").orAbsent,
        .text("require").orAbsent, .text("room").orAbsent, .text("exclude").orAbsent,
        .text("group").orAbsent, .integer("exported_before").orAbsent, .text("layout").orAbsent,
        .text("region_rule").orAbsent, .text("regions").orAbsent, .integer("opened_at").orAbsent,
        .integer("paused").orAbsent,
        .text("pauses").orAbsent, .text("replaced_by").orAbsent,
        .integer("planned_closes").orAbsent, .text("maker").orAbsent,
        .text("proof").orAbsent, .integer("doubtful").orAbsent, .text("paused_in").orAbsent,
    ]
    private static let ofRain: [ReplyField] = [
        .integer("amount"), .integer("count"), .integer("granted"), .integer("granted_fen"),
        .integer("remaining"), .integer("returned_fen"), .integer("min"), .integer("max"),
        .integer("sold_out").orAbsent, .integer("quarantined_fen").orAbsent,
    ]
    private static let ofStock: [ReplyField] = [
        .integer("units"), .integer("available"), .integer("sold"), .integer("price"),
        .integer("hold"), .integer("withdrawing").orAbsent,
    ]
    public static let rain = ReplyType.map("Rain", completed(ofPool + ofRain, .rain))
    public static let stock = ReplyType.map("Stock", completed(ofPool + ofStock, .stock))

    /// False for the fields of INFO that users must not learn: the wallet that pays, the tag that
    /// keeps them out, and rooms, whose names may be all that keeps them private.
    public static func isForUsers(_ key: String) -> Bool { !privateKeys.contains(key) }

    private static let privateKeys =
        [PoolOption.from, .exclude, .room].map(\.rawValue) + [PoolStatus.pausedIn.rawValue]

    /// Adds the options that have no fixed place in INFO.
    private static func completed(_ fields: [ReplyField], _ family: PoolFamily) -> [ReplyField] {
        let names = fields.map(\.name)
        let further = OptionDeclaration.all(of: family).filter { !names.contains($0.argument.key) }
        return fields
            + further.map {
                ReplyField($0.argument.key, $0.field.isNumber ? .integer : .text).orAbsent
            }
    }

    static let entry = ReplyType.map(
        "DrawEntry",
        [
            .text("user"), .integer("round"), .integer("slice"),
            .outcome("entered", "won", "passed"), .text("salt").orAbsent,
        ])

    static let share = ReplyType.map(
        "DrawShare",
        [
            .integer("round"), .integer("slice"), .integer("eligible"), .integer("units"),
            .integer("part").orAbsent, .integer("lot").orAbsent, .text("salt").orAbsent,
        ])

    static let group = ReplyType.map(
        "Group",
        [
            .text("name"), .integer("wins").orNull, .integer("fen").orNull,
            .integer("unpaid").orNull, .text("per").orNull, .text("zone").orNull,
            .integer("slices"), .text("regions").orNull, .text("layout").orAbsent,
        ])
}
