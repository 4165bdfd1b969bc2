import EdgeCore
import EdgeMemory
import EdgeTypes
import JSON

extension PaymentTake {
    /// Reads the body of `POST /v1/payments/{provider}`. Other keys are ignored, because providers
    /// add their own.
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
        let purpose: Purpose
        switch (field("wallet"), field("order")) {
        case (let name?, nil):
            let wallet = name.text?.withBytes { WalletName($0) }
            guard let wallet, wallet.kind != .escrow, wallet.kind != .external else {
                throw invalid(
                    "wallet must be that of a user, merchant or platform, such as user:42")
            }
            purpose = .topUp(wallet)
        case (nil, let id?):
            let order = id.text?.withBytes { OrderID(text: $0) }
            guard let order else {
                throw HTTPProblem(.noOrder, "an order id has 13 letters and digits")
            }
            purpose = .order(order)
        default: throw invalid("give either wallet or order")
        }
        self.init(provider: provider, payment: payment, fen: Fen(fen), for: purpose)
    }
}
