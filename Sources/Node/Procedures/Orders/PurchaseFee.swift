import EdgeMachine
import EdgeMemory
import EdgeTypes
import Wallets

/// Finds the fee that the payee of `ORDER.PAY … WALLET` has passed on. Only the store's postings
/// have it. A fee that was reversed does not count.
struct PurchaseFee: CashierSteps {
    struct Found: Sendable {
        let wallet: String
        let fen: Fen
    }

    private enum State {
        case askingBuyer
        case readingPurchase
        /// The store must have what the buyer's shard has posted until now.
        case askingSequence(buyer: WalletName)
        case readingPayment
        case readingFee
        case askingReversal(ReversalLeg)
        case readingReversal(ReversalLeg)
    }

    private var state = State.askingBuyer
    private let order: OrderID
    private let payee: String
    private let shards: Int

    init(_ order: OrderID, payee: String, shards: Int) {
        (self.order, self.payee, self.shards) = (order, payee, shards)
    }

    func begin() -> CashierMove<Found?> {
        .perform(.step(.send(WalletCommand.buyerSeek.declared, ["order": Array(order.text.utf8)])))
    }

    mutating func resume(with answer: CoreAnswer) -> CashierMove<Found?> {
        guard case .body(let value) = answer else { return .fail(answer) }
        let rows = answer.storedRows ?? []
        switch state {
        case .askingBuyer:
            if case .text(let buyer) = value { return askSequence(of: buyer) }
            guard case .integer(let sequence) = value else { return .end(nil) }
            var query = PurchaseQuery.query(order)
            query.seen = (order.shard, UInt64(clamping: sequence))
            return read(query, as: .readingPurchase)
        case .readingPurchase: return askSequence(of: rows.first?[1].text ?? "")
        case .askingSequence(let buyer):
            var query = PurchaseQuery.payment(of: order, by: buyer)
            query.seen = ReversalReport(value).map { ($0.shard, $0.sequence) }
            return read(query, as: .readingPayment)
        case .readingPayment:
            // A buyer who has paid their own wallet has no posting.
            guard let id = rows.first?[1].text.flatMap({ TransferID($0) }) else {
                return .end(nil)
            }
            return read(FinanceQueries.postings(of: payee, beside: id), as: .readingFee)
        case .readingFee:
            guard let fee = rows.compactMap(StoredPosting.init).first(where: { $0.kind == "fee" })
            else { return .end(nil) }
            state = .askingReversal(fee.leg)
            return report(on: fee.leg.payee, fee.leg.transfer)
        case .askingReversal(let leg):
            let report = ReversalReport(value)
            guard report?.debtFen == nil else { return .end(nil) }
            var query = FinanceQueries.reversal(of: leg.transfer.description)
            if let report, report.forgottenAt > 0 {
                query.seen = (report.shard, report.forgottenAt)
            }
            return read(query, as: .readingReversal(leg))
        case .readingReversal(let leg):
            return .end(rows.isEmpty ? Found(wallet: leg.payee.description, fen: leg.fen) : nil)
        }
    }

    private mutating func askSequence(of name: String) -> CashierMove<Found?> {
        guard let buyer = WalletName(name) else { return .end(nil) }
        state = .askingSequence(buyer: buyer)
        return report(on: buyer, Text64(order.text))
    }

    private func report(on wallet: WalletName, _ transfer: Text64) -> CashierMove<Found?> {
        let given = [
            "shard": Array(String(wallet.shard(of: shards)).utf8), "transfer": transfer.bytes,
        ]
        return .perform(.step(.send(WalletCommand.reversalReport.declared, given)))
    }

    private mutating func read(_ query: RowQuery, as next: State) -> CashierMove<Found?> {
        state = next
        return .perform(.step(.readRows(query)))
    }
}
