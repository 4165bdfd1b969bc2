import EdgeMachine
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
        return contract.document
    }()

    private var schemas = OpenAPISchemas()
    private var paths: [String] = []

    private static let page = [
        "{name: cursor, in: query, schema: {type: string}}",
        "{name: count, in: query, schema: {type: integer, minimum: 1}}",
    ]

    private static func key(isRequired: Bool) -> String {
        "{name: Idempotency-Key, in: header, required: \(isRequired), "
            + "schema: {type: string, minLength: 1, maxLength: 255}}"
    }

    private mutating func addPools() {
        let exported = ReplyField.integer("exported_before").orAbsent
        let times: [ReplyField] = [.integer("opens").orAbsent, .integer("draws_at").orAbsent]
        let won: [ReplyField] = [
            .init("outcome", .word(["granted"] + PoolReplies.misses)), .integer("amount").orAbsent,
            .integer("packet").orAbsent, .integer("at").orAbsent, .text("prize").orAbsent,
        ]
        add(
            "rainGrab", .post("/v1/rains/{id}/grab"), "Grabs a packet.", "Grab", won + times,
            parameters: [Self.key(isRequired: false)], mayReplay: true)
        add(
            "rainInfo", .get("/v1/rains/{id}"), "Shows a rain.", "Rain",
            PoolReplies.rain.fields.filter { $0.name != "from" })
        let claim = ReplyType.map(
            "Claim",
            [.integer("packet"), .integer("amount"), .integer("at"), .text("prize").orAbsent])
        add(
            "rainClaims", .get("/v1/rains/{id}/claims"), "Lists the caller's packets.", "Claims",
            [.list("claims", of: claim), exported])
        let reserved: [ReplyField] = [
            .init("outcome", .word(["reserved"] + PoolReplies.misses)), .text("order").orAbsent,
            .integer("expires").orAbsent, .flag("waiting").orAbsent,
        ]
        add(
            "stockReserve", .post("/v1/stock/{id}/reserve"), "Reserves units, as a new order.",
            "Reservation", reserved + times, parameters: [Self.key(isRequired: true)],
            body: "required: [qty], properties: {qty: {type: integer, minimum: 1}}", mayReplay: true
        )
        add("stockInfo", .get("/v1/stock/{id}"), "Shows a SKU.", "Stock", PoolReplies.stock.fields)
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
            parameters: Self.page)
        let texts = ["provider", "order", "method", "payer", "return"]
            .map { "\($0): {type: string}" }.joined(separator: ", ")
        add(
            "paymentCreate", .post("/v1/cashier"),
            "Starts a payment for the caller's wallet or order.", "Trade",
            WalletReplies.trade.fields, parameters: [Self.key(isRequired: true)],
            body: "required: [provider, fen], "
                + "properties: {fen: {type: integer, format: int64, minimum: 1}, \(texts)}")
        add(
            "paymentInfo", .get("/v1/cashier/{id}"), "Shows one of the caller's trades.", "Trade",
            WalletReplies.trade.fields)
    }

    private mutating func addOthers() {
        add(
            "roomList", .get("/v1/rooms"), "Lists a page of the live rooms, newest first.",
            "LiveRooms", [.cursor, .list("rooms", of: RoomReplies.live)], parameters: Self.page)
        add(
            "nodes", .get("/v1/nodes"), "Lists the nearest serving nodes.", "Nodes",
            [
                .list("nodes", of: .map("Node", [.text("url"), .text("region")])),
                .text("route").orAbsent, .text("node").orNull.orAbsent,
            ],
            parameters: ["{name: region, in: query, schema: {type: string}}"], needsToken: false)
        let checks = [
            ("healthz", "The process runs."), ("readyz", "The node should get traffic."),
            ("servingz", "The node can serve requests now."),
        ]
        for (name, meaning) in checks {
            paths += [
                "  /\(name):", "    get:", "      operationId: \(name)", "      security: []",
                "      responses:", "        \"200\": {description: \(meaning)}", Self.problem,
            ]
        }
    }

    private static let problem = "        default: {$ref: \"#/components/responses/problem\"}"

    /// - Parameter body: the fields of the schema of the request's JSON object.
    private mutating func add(
        _ id: String, _ route: CommandSpec.Route, _ summary: String, _ name: String,
        _ fields: [ReplyField], parameters: [String] = [], body: String? = nil,
        mayReplay: Bool = false, needsToken: Bool = true
    ) {
        paths += [
            "  \(route.path):", "    \(route.method.lowercased()):", "      operationId: \(id)",
            "      summary: \"\(summary)\"",
        ]
        if !needsToken { paths.append("      security: [{}, {bearer: []}]") }
        var parameters = parameters
        if route.path.split(separator: "/").contains("{id}") {
            parameters.insert("{name: id, in: path, required: true, schema: {type: string}}", at: 0)
        }
        paths.append("      parameters: [\(parameters.joined(separator: ", "))]")
        if let body {
            paths += [
                "      requestBody:", "        required: true",
                "        content: {application/json: {schema: {type: object, \(body)}}}",
            ]
        }
        let schema = schemas.object(
            name, fields + [.integer("now")], booleans: mayReplay ? ["replayed"] : [])
        paths += [
            "      responses:", "        \"200\":", "          description: The reply.",
            "          content: {application/json: {schema: \(schema)}}", Self.problem,
        ]
    }

    private var document: String {
        """
        openapi: 3.1.0
        info:
          title: Downpour client API
          version: "1"
          description: >-
            What a phone or a browser may do for one user. Amounts are in fen, times in Unix
            milliseconds. Replies may gain fields and outcomes. Errors are RFC 9457 problem+json.
        servers:
          - url: http://127.0.0.1:7600
        security:
          - bearer: []
        components:
          securitySchemes:
            bearer: {type: http, scheme: bearer, bearerFormat: JWT}
          responses:
            problem:
              description: What is wrong.
              content:
                application/problem+json:
                  schema: \(OpenAPISchemas.reference("Problem"))
          schemas:
        \(schemas.components)
        paths:
        \(paths.joined(separator: "\n"))

        """
    }
}
