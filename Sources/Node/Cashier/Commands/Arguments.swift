import EdgeMachine
import EdgeTypes
import Wallets

extension CommandArguments {
    func requestID() throws(ArgumentError) -> String {
        guard let request = text("request") else {
            throw ArgumentError("request is required, so that a retry does not pay twice")
        }
        return request
    }

    func innerWallet(at place: Int, _ what: StaticString) throws(ArgumentError) -> String {
        let wallet = try wallet(at: place, what)
        guard wallet.kind != .external else {
            throw ArgumentError("\(what) must be the wallet of a user, merchant or platform")
        }
        return wallet.description
    }

    func line(_ name: String, mostBytes: Int) throws(ArgumentError) -> String? {
        guard let bytes = self[name], !bytes.isEmpty else { return nil }
        guard bytes.count <= mostBytes, bytes.allSatisfy({ $0 >= 0x20 }),
            let text = String(validating: bytes, as: UTF8.self)
        else {
            throw ArgumentError("\(name) must be one line of at most \(mostBytes) bytes of UTF-8")
        }
        return text
    }
}

extension Rejection {
    static func reusedRequest(_ known: some TradeRecord) -> Self {
        Self(
            .mismatch,
            "\(known.kind) \(known.id) has this request id and other values; use a new one")
    }
}
