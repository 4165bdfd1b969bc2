import EdgeMemory
import EdgeServer
import EdgeTypes
import EdgeWire
import Hummingbird

/// `/v1/orders`: look-ups, payments, cancellations, extensions and refunds by trusted back ends.
enum AdminOrders {
    static func add(to router: RouterGroup<BasicRequestContext>, _ runner: NodeRunner) {
        let group = router.group("v1/orders")
        group.get(":id") { _, context in
            try AdminJSON.response(
                await runner.ask(try core(.orderInfo, context), payload: nil))
        }
        group.post(":id/:action") { request, context in
            try await act(request, context, runner)
        }
    }

    private static func core(
        _ operation: Operation, _ context: BasicRequestContext, fen: Fen = -1, quantity: Int64 = 0
    ) throws -> EdgeTypes.Request {
        guard let order = OrderID(text: try context.parameters.require("id")) else {
            throw AdminProblem(status: .notFound, code: "not-found", detail: "no such order")
        }
        return EdgeTypes.Request(
            ticket: Ticket(core: 0, generation: 0, connection: 0, position: 0),
            operation: operation, family: .stock, quantity: quantity, amountFen: fen,
            order: order)
    }

    private static func extend(
        _ request: Hummingbird.Request, _ context: BasicRequestContext, _ runner: NodeRunner
    ) async throws -> Response {
        let body = try await AdminBody(request, keys: ["seconds", "request"])
        guard let id = try body.text("request"),
            let seconds = try body.seconds("seconds", in: 1...(Limits.holdMs / 1_000))
        else { throw AdminProblem.badRequest("seconds and request are required") }
        guard let hash = Array(id.utf8).withUnsafeBytes({ EdgeWire.RequestID.hash($0) }) else {
            throw AdminProblem.badRequest("request must be \(EdgeWire.RequestID.rule)")
        }
        var core = try core(.orderExtend, context, quantity: seconds * 1_000)
        core.requestHash = hash
        let answer = await runner.ask(core, payload: nil)
        guard case .body(.array(let parts)) = answer, parts.count == 2 else {
            return try AdminJSON.response(answer)
        }
        return AdminJSON.response(.map([.init("outcome", parts[0]), .init("expires", parts[1])]))
    }

    private static func act(
        _ request: Hummingbird.Request, _ context: BasicRequestContext, _ runner: NodeRunner
    ) async throws -> Response {
        if try context.parameters.require("action") == "extend" {
            return try await extend(request, context, runner)
        }
        let body = try await AdminBody(
            request, keys: ["payment", "fen", "request", "restock", "wallet"])
        switch try context.parameters.require("action") {
        case "pay":
            guard let payment = try body.text64("payment") else {
                throw AdminProblem.badRequest("payment is required")
            }
            let core = try core(.orderPay, context, fen: try body.money("fen") ?? -1)
            let payload =
                try body.wallet("wallet").map { Payload.walletPayment(payment, to: $0) }
                ?? .text(payment)
            return try AdminJSON.response(await runner.ask(core, payload: payload))
        case "cancel":
            return try AdminJSON.response(
                await runner.ask(try core(.orderCancel, context), payload: nil))
        case "refund":
            guard let id = try body.requestID("request"), let fen = try body.money("fen") else {
                throw AdminProblem.badRequest("request and fen are required")
            }
            let core = try core(
                .orderRefund, context, fen: fen, quantity: try body.integer("restock") ?? 0)
            let payload = Payload.refund(id, payment: try body.text64("payment"))
            return try AdminJSON.response(await runner.ask(core, payload: payload))
        case let action:
            throw AdminProblem(
                status: .notFound, code: "not-found",
                detail: "an order has no action '\(action)'; use pay, cancel, extend or refund")
        }
    }
}
