import EdgeTypes

/// Tells the shard of a debt wallet that a payout is about to repay the debt.
///
/// A transfer from any shard may repay the same debt, and only the debt wallet's shard sees both.
/// While it has this record in memory, it returns an excess of up to `fen` to the debtor.
public struct DebtCollection: TradeRecord {
    public static let kinds = [Trade.Kind.claim]
    public var stored: Trade
    var debtor = ""
    /// The latest payout, and its time.
    var payout = ""
    var timeMs: UnixMs = 0
    /// All that has gone back to the debtor so far.
    var returnedFen: Fen = 0

    public init(stored: Trade) { self.stored = stored }

    /// Each debt wallet has one record, on its own shard.
    public static func id(of debtWallet: WalletName, shards: Int) -> String {
        precondition(debtWallet.isDebtWallet)
        let key = String(decoding: debtWallet.id.suffix(16), as: UTF8.self)
        return Trade.id(.claim, hash: key + key, shard: debtWallet.shard(of: shards))
    }

    public mutating func begin(for new: Outgoing, nowMs: UnixMs) {
        precondition(new.debtFen > 0, "the payout repays nothing")
        (stored.fen, debtor, payout, timeMs) = (new.debtFen, new.wallet, new.id, nowMs)
    }

    mutating func giveBack(excessFen: Fen) {
        precondition(excessFen > 0)
        let partFen = min(excessFen, fen)
        fen -= partFen
        returnedFen += partFen
    }

    func enter(since earlier: Trade, in books: inout some Books) {
        guard let wallet = WalletName(debtor), let earlier = Self(earlier),
            case let fen = returnedFen - earlier.returnedFen, fen > 0
        else { return }
        books.change(wallet.debtWallet, balance: -fen, held: 0)
        books.pay(fen, from: wallet.debtWallet, to: wallet, .debt, memo: Array(payout.utf8))
    }
}
