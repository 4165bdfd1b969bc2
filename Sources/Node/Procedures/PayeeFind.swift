import EdgeMachine
import EdgeMemory
import EdgeTypes
import Wallets

/// Finds the wallet that a refund of an order would debit: in the order's shard, or else in the store.
///
/// The reply is a map whose `payee` is null if a refund moves no money in wallets.
public struct PayeeFind: Procedure {
    private let order: OrderID
    private var hasAskedStore = false

    public init(_ order: OrderID) { self.order = order }

    public func start() -> ProcedureStep {
        .send(WalletCommand.purchaseSeek.declared, ["order": Array(order.text.utf8)])
    }

    public mutating func resume(with answer: CoreAnswer) -> ProcedureStep {
        guard !hasAskedStore, case .body(let value) = answer else { return .reply(answer.ofRead) }
        guard case .integer(let sequence) = value else { return .reply(Self.reply(value)) }
        hasAskedStore = true
        var query = PurchaseQuery.query(order)
        query.seen = (order.shard, UInt64(sequence))
        return .read(query) { rows in Self.reply(rows.first?[2].replyValue ?? .null) }
    }

    private static func reply(_ payee: Value) -> CoreAnswer { .body(.map([.init("payee", payee)])) }
}
