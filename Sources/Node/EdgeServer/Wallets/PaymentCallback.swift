import EdgeMachine
import EdgeMemory
import EdgeTypes
import NIOCore
import ViewerProtocol
import Wallets

/// The body of `POST /v1/payments/{provider}`.
struct PaymentCallback: Sendable {
    let provider: Text64
    let payment: Text64
    let fen: Fen
    /// Exactly one of these two is set.
    private(set) var wallet: WalletName?
    private(set) var order: OrderID?

    /// Other keys are ignored, because providers add their own.
    init(provider: Text64, body: UnsafeRawBufferPointer) throws(HTTPProblem) {
        func invalid(_ detail: String) -> HTTPProblem { HTTPProblem(.badArgument, detail) }
        guard let object = JSONSlice(validating: body), object.isObject else {
            throw .init(.badRequest, "bad-json", "the body must be a JSON object")
        }
        func field(_ name: StaticString) -> JSONSlice? {
            object[name].flatMap { $0.isNull ? nil : $0 }
        }
        guard
            let id = field("payment").flatMap({
                $0.text?.bytes ?? $0.unsigned.map { Array(String($0).utf8) }
            }),
            id.allSatisfy({ (0x20..<0x7f).contains($0) }), let payment = Text64(id),
            !payment.isEmpty
        else { throw invalid("payment must be 1 to 64 printable ASCII characters") }
        guard let fen = field("fen")?.unsigned, fen <= UInt64(Limits.amountFen) else {
            throw invalid("fen must be a whole number up to \(Limits.amountFen)")
        }
        (self.provider, self.payment, self.fen) = (provider, payment, Fen(fen))
        switch (field("wallet"), field("order")) {
        case (let name?, nil):
            wallet = name.text?.withBytes { WalletName($0) }
            guard let kind = wallet?.kind, kind != .escrow, kind != .external else {
                throw invalid(
                    "wallet must be that of a user, merchant or platform, such as user:42")
            }
        case (nil, let id?):
            order = id.text?.withBytes { OrderID(text: $0) }
            guard order != nil else {
                throw HTTPProblem(.noOrder, "an order id has 13 letters and digits")
            }
        default: throw invalid("give either wallet or order")
        }
    }

    var orderText: String? {
        order.map { order in
            String(unsafeUninitializedCapacity: OrderID.textBytes) {
                order.write(into: UnsafeMutableRawBufferPointer($0))
                return OrderID.textBytes
            }
        }
    }
}

/// Each step of a callback can be repeated, and the provider repeats it until it gets a 200.
extension ServerLoop {
    private static let paymentTake = DomainCommands.named("payment.take")

    final func take(_ callback: PaymentCallback) async -> CoreAnswer {
        guard let order = callback.order else {
            let counted = await count(callback, checked: 0)
            guard case .body(.array(let reply)) = counted else { return counted }
            let outcome = reply.first == .text("taken") ? "credited" : "repeat"
            return .body(.map([.init("outcome", .text(outcome))]))
        }
        var request = Request(
            ticket: Self.noTicket, operation: .orderInfo, family: .stock, order: order)
        // First, so that a wrong amount does not use up the payment's id.
        let info = await ask(request, payload: nil)
        guard case .body(.map(let fields)) = info else { return info.ofRead }
        let totalFen = fields.reduce(Fen(1)) { total, field in
            guard case .integer(let factor) = field.value, ["qty", "price"].contains(field.key)
            else {
                return total
            }
            return total &* factor
        }
        guard totalFen == callback.fen else {
            return .error(
                .mismatch,
                "order \(callback.orderText ?? "") costs \(totalFen) fen, not \(callback.fen)")
        }
        let counted = await count(callback, checked: 0)
        guard case .body = counted else { return counted }
        (request.operation, request.amountFen) = (.orderPay, callback.fen)
        request.requestHash = Hash64.text(callback.payment)
        return await ask(request, payload: .text(callback.payment))
    }

    /// Has the payment's shard count it once, and looks in the store if the shard may have forgotten it.
    ///
    /// - Returns: `[taken]`, `[repeat]` or an error.
    private final func count(_ callback: PaymentCallback, checked: Int64) async -> CoreAnswer {
        var given: NamedArguments = [
            "provider": callback.provider.bytes, "payment": callback.payment.bytes,
            "fen": Array(String(callback.fen).utf8), "checked": Array(String(checked).utf8),
        ]
        given["wallet"] = callback.wallet.map { Array($0.description.utf8) }
        given["order"] = callback.orderText.map { Array($0.utf8) }
        let answer = await ask(Self.paymentTake, given)
        guard case .body(.array(let reply)) = answer, reply.count == 3,
            case .integer(let shard) = reply[1], case .integer(let sequence) = reply[2]
        else { return answer }
        let query = PaymentQuery.query(
            provider: callback.provider, payment: callback.payment,
            seen: (ShardID(clamping: shard), UInt64(clamping: sequence)))
        let rows = await withCheckedContinuation { continuation in
            eventLoop.execute { [self] in read(query) { continuation.resume(returning: $0) } }
        }
        guard let rows else { return Self.storeIsDown }
        guard let row = rows.first else { return await count(callback, checked: sequence) }
        let isSame = PaymentQuery.matches(
            row, wallet: callback.wallet, order: callback.orderText, fen: callback.fen)
        return isSame
            ? .body(.array([.text("repeat")]))
            : .error(.mismatch, PaymentQuery.mismatch(callback.payment))
    }
}
