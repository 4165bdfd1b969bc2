import EdgeMachine
import EdgeTypes
import Wallets

/// Ends the booking of a top-up's refund that its provider has reported.
///
/// The wallet's shard compares each transfer that follows the refund's trade, and `RefundBooking`
/// those before its decision. This finds one that came between the two, and opens its case.
struct TransferCheck: CashierSteps {
    private enum State { case readingReceipt, findingTransfer, openingCase }

    /// The `method` of a pending refund that needs this check.
    static let method = "unchecked"

    private let cashier: Cashier
    private let refund: Trade
    private var state = State.readingReceipt

    init(_ cashier: Cashier, _ refund: Trade) { (self.cashier, self.refund) = (cashier, refund) }

    func begin() -> CashierMove<Flow> { .run(cashier.reading(refund.receipt)) }

    mutating func resume(with answer: CoreAnswer) -> CashierMove<Flow> {
        let value = answer.value
        switch state {
        case .readingReceipt:
            guard let receipt = Trade(value) else { break }
            state = .findingTransfer
            return .run(cashier.findingTransfer(of: refund.fen, backFrom: receipt))
        case .findingTransfer:
            guard case .text(let transfer) = value else { break }
            state = .openingCase
            return .run(cashier.adding(refund.doubt(ofTransfer: transfer)))
        case .openingCase: break
        }
        return .end(cashier.capture(refund))
    }
}

extension Cashier {
    /// Replies with the id of a plain transfer that may record a top-up's refund, or with null.
    func findingTransfer(of fen: Fen, backFrom receipt: Trade) -> Flow {
        guard hasStore, let wallet = WalletName(receipt.wallet) else { return .reply(.body(.null)) }
        @Sendable func read(seen: (shard: ShardID, sequence: UInt64)?) -> Flow {
            var query = FinanceQueries.transfer(of: fen, backFrom: receipt)
            query.seen = seen
            return Flow(
                .read(query) { .body($0.first?[1].replyValue ?? .null) }, next: { .reply($0) })
        }
        guard hasAllPostings else { return read(seen: nil) }
        let shard = wallet.shard(of: shards)
        let given = ["shard": Array(String(shard).utf8), "transfer": Array("0".utf8)]
        return Flow(
            .send(WalletCommand.reversalReport.declared, given),
            body: { value in
                let sequence = ReversalReport(value)?.sequence ?? 0
                return read(seen: sequence > 0 ? (shard, sequence) : nil)
            })
    }
}
