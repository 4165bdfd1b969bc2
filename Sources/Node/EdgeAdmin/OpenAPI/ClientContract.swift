import EdgeMachine
import EdgeTypes
import Pools
import Rooms
import Wallets

/// The contract of the listener for phones and browsers, OpenAPI 3.1. Its replies are those of the
/// commands, with the node's time.
struct ClientContract {
    static let yaml: String = {
        var contract = ClientContract()
        contract.addPools()
        contract.addMoney()
        contract.addOthers()
        return OpenAPIWriter.yaml(
            title: "Downpour client API",
            description:
                "What a phone or a browser may do for one user. Amounts are in fen, times in "
                + "Unix milliseconds. Replies may gain fields and outcomes. Errors are RFC 9457 problem+json.",
            port: 7600, schemes: ["bearer": "bearer"], security: ["bearer"], contract.operations)
    }()

    private var operations: [APIOperation] = []

    private static let count = Schema.scalar("integer", ["minimum": .integer(1)])
    private static let page: [Schema.Field] = [.optional("cursor"), .optional("count", count)]

    private static let deadline = Schema.Field.optional("Downpour-Deadline", count)

    private static func key(isRequired: Bool) -> Schema.Field {
        .init(name: "Idempotency-Key", schema: .text(upTo: 255), isRequired: isRequired)
    }

    private mutating func addPools() {
        let exported = ReplyField.integer("exported_before").orAbsent
        let times: [ReplyField] = [
            .integer("opens").orAbsent, .integer("draws_at").orAbsent,
            .integer("spread_ms").orAbsent,
        ]
        let won: [ReplyField] = [
            .init("outcome", .word(["granted"] + PoolReplies.misses)), .integer("amount").orAbsent,
            .integer("packet").orAbsent, .integer("at").orAbsent, .text("prize").orAbsent,
        ]
        add(
            "rainGrab", .post("/v1/rains/{id}/grab"), "Grabs a packet.", "Grab", won + times,
            headers: [Self.key(isRequired: false), Self.deadline], mayReplay: true)
        add(
            "rainInfo", .get("/v1/rains/{id}"), "Shows a rain.", "Rain",
            PoolReplies.rain.fields.filter { PoolReplies.isForUsers($0.name) })
        let claim = ReplyType.map(
            "Claim",
            [.integer("packet"), .integer("amount"), .integer("at"), .text("prize").orAbsent])
        add(
            "rainClaims", .get("/v1/rains/{id}/claims"), "Lists the caller's packets.", "Claims",
            [.list("claims", of: claim), exported])
        let reserved: [ReplyField] = [
            .init("outcome", .word(["reserved", "ended", "price"] + PoolReplies.misses)),
            .text("order").orAbsent, .integer("price").orAbsent,
            .integer("expires").orAbsent, .flag("waiting").orAbsent,
        ]
        add(
            "stockReserve", .post("/v1/stock/{id}/reserve"), "Reserves units, as a new order.",
            "Reservation", reserved + times,
            headers: [Self.key(isRequired: true), Self.deadline],
            body: [
                .required("qty", Self.count), .optional("note"),
                .optional("price", .scalar("integer")),
            ], mayReplay: true
        )
        add(
            "stockInfo", .get("/v1/stock/{id}"), "Shows a SKU.", "Stock",
            PoolReplies.stock.fields.filter { PoolReplies.isForUsers($0.name) })
        let order = ReplyType.map(
            "UserOrder",
            [.text("order"), PoolReplies.orderState, .integer("qty"), .integer("expires")])
        add(
            "stockOrders", .get("/v1/stock/{id}/orders"), "Lists the caller's orders.", "Orders",
            [.list("orders", of: order), exported])
        add(
            "orderInfo", .get("/v1/orders/{id}"), "Shows one of the caller's orders.", "Order",
            PoolReplies.order.fields)
        add(
            "orderCancel", .post("/v1/orders/{id}/cancel"), "Cancels an unpaid order.",
            "Cancellation", [PoolReplies.cancellation])
    }

    private mutating func addMoney() {
        add(
            "walletInfo", .get("/v1/wallet"), "Shows the caller's wallet.", "Wallet",
            WalletReplies.wallet.fields)
        add(
            "walletHistory", .get("/v1/wallet/history"), "Lists its postings, newest first.",
            "Postings", [.cursor, .list("postings", of: WalletReplies.posting)],
            query: Self.page)
        let texts = ["order", "method", "payer", "return"].map { Schema.Field.optional($0) }
        add(
            "paymentCreate", .post("/v1/cashier"),
            "Starts a payment for the caller's wallet or order.", "Trade",
            WalletReplies.trade.fields, headers: [Self.key(isRequired: true)],
            body: [.required("fen", .integer(atLeast: 1)), .required("provider")] + texts)
        add(
            "paymentInfo", .get("/v1/cashier/{id}"), "Shows one of the caller's trades.", "Trade",
            WalletReplies.trade.fields)
    }

    private mutating func addOthers() {
        add(
            "roomList", .get("/v1/rooms"), "Lists a page of the live rooms, newest first.",
            "LiveRooms", [.cursor, .list("rooms", of: RoomReplies.live)], query: Self.page)
        let address: [ReplyField] = [.text("url"), .text("region"), .text("zone").orAbsent]
        add(
            "nodes", .get("/v1/nodes"), "Lists the nearest serving nodes.", "Nodes",
            [
                .list("nodes", of: .map("Node", address)),
                .list("spares", of: .map("Node", address)).orAbsent,
                .text("route").orAbsent, .text("node").orNull.orAbsent,
                .list("features", of: .text).orAbsent,
            ],
            query: [.optional("region")], needsToken: false)
        let checks = [
            ("healthz", "The process runs."), ("readyz", "The node should get traffic."),
            ("servingz", "The node can serve requests now."),
        ]
        for (name, meaning) in checks {
            operations.append(
                APIOperation(
                    method: "GET", path: "/" + name, summary: meaning,
                    reply: .text(mediaType: "text/plain"), id: name, security: []))
        }
    }

    private mutating func add(
        _ id: String, _ route: CommandSpec.Route, _ summary: String, _ name: String,
        _ fields: [ReplyField], query: [Schema.Field] = [], headers: [Schema.Field] = [],
        body: [Schema.Field] = [],
        mayReplay: Bool = false, needsToken: Bool = true
    ) {
        var fields = Schema.fields(fields + [.integer("now")])
        if mayReplay { fields.append(.optional("replayed", .boolean)) }
        operations.append(
            APIOperation(
                method: route.method, path: route.path, summary: summary,
                reply: .json(.object(name: name, fields)), id: id, query: query, headers: headers,
                body: body, security: needsToken ? nil : [nil, "bearer"]))
    }
}
