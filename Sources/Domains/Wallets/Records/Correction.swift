import EdgeMachine
import EdgeTypes

/// One step of a repair, on the shard of its wallet. It balances itself against the loss wallet, so a
/// repair can stop after any step.
public struct Correction: Equatable, Sendable {
    public enum Reason: UInt8, CaseIterable, Sendable {
        /// The debit survived and the credit did not. The wallet gets it.
        case missingCredit = 1
        /// The credit survived and proves a lost transfer. Its payer is debited again.
        case lostDebit
        /// One transfer was credited twice. The wallet gives back what it still has of it.
        case doubledCredit
        /// The credit survived, and nothing says who paid. The wallet keeps it.
        case unbackedCredit
        /// The wallet has paid money that it does not have. The loss wallet covers that.
        case overdrawn
        /// The held amount is not that of the wallet's open holds.
        case heldAmount
        /// A rain's funding was lost on its way to the escrow, and so was the rain. The escrow gets
        /// it, and returns what it has not paid out. It needs `ProtocolVersion.lostRains`.
        case lostRain

        public var name: String {
            switch self {
            case .missingCredit: "missing_credit"
            case .lostDebit: "lost_debit"
            case .doubledCredit: "doubled_credit"
            case .unbackedCredit: "unbacked_credit"
            case .overdrawn: "overdrawn"
            case .heldAmount: "held_amount"
            case .lostRain: "lost_rain"
            }
        }
    }

    public var reason: Reason
    public var wallet: WalletName
    /// The changes of the wallet's balance and held amount.
    public var balanceFen: Fen = 0
    public var heldFen: Fen = 0
    /// What the loss wallet pays.
    public var lossFen: Fen = 0
    /// The transfer of a lost debit or a doubled credit, or what a lost rain returns to its funder.
    var receipt: Receipt?

    /// The other wallet of that transfer.
    public var peer: WalletName? { reason == .doubledCredit ? receipt?.from : receipt?.to }

    /// What a lost rain returns to its funder.
    public var returnedFen: Fen { reason == .lostRain ? receipt?.fen ?? 0 : 0 }

    /// What it adds to the sum of balances, holds and transit, which the loss had moved from zero.
    var arrivingFen: Fen { balanceFen + heldFen + returnedFen - lossFen }

    /// The wallet whose postings, less its balance and holds, fall by `arrivingFen`.
    var settledWallet: WalletName { reason == .lostDebit ? receipt?.to ?? wallet : wallet }

    /// Posts first what the loss did to the wallet, and then the repair.
    func enter(in books: inout some Books) {
        books.change(wallet, balance: balanceFen, held: heldFen)
        if reason == .lostDebit, let receipt {
            let memo = Array("restored after a loss".utf8)
            return books.post(receipt.fen, from: wallet, to: receipt.to, .transfer, memo: memo)
        }
        let repairedFen = balanceFen + heldFen + returnedFen
        for (fen, kind) in [(lossFen - repairedFen, PostingKind.loss), (repairedFen, .repair)]
        where fen != 0 {
            let (from, to) = fen > 0 ? (WalletName.loss, wallet) : (wallet, WalletName.loss)
            books.post(abs(fen), from: from, to: to, kind, memo: Array(reason.name.utf8))
        }
        if lossFen != 0 { books.credit(.loss, -lossFen) }
        if let funder = receipt?.to {
            books.pay(returnedFen, from: wallet, to: funder, .rainReturn)
        }
    }
}

extension Correction: RecordBody {
    init(reading reader: inout FieldReader) {
        // Three of them must add up without overflow.
        let amounts: ClosedRange<Fen> = -(1 << 61)...(1 << 61)
        self.init(
            reason: reader.choice(or: .overdrawn), wallet: reader.wallet(),
            balanceFen: reader.integer(in: amounts), heldFen: reader.integer(in: amounts),
            lossFen: reader.integer(in: amounts))
        if reader.flag() { receipt = Receipt(reading: &reader) }
    }

    func write(to fields: inout FieldWriter) {
        fields.put(byte: reason.rawValue)
        fields.put(wallet)
        for fen in [balanceFen, heldFen, lossFen] { fields.put(fen) }
        fields.put(flag: receipt != nil)
        receipt?.write(to: &fields)
    }
}
