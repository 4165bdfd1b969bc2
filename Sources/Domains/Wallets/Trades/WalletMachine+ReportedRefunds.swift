import EdgeMachine
import EdgeMemory
import EdgeTypes

extension Trade {
    /// The actor of what is booked on a provider's word alone.
    public static let providerActor = "provider"

    /// The key of the plain transfers that could be a record by hand of this trade; nil unless it
    /// is a refund that a wallet has paid on its provider's word.
    var handRecordKey: UInt64? {
        guard kind == .refund, actor == Self.providerActor, let from = WalletName(wallet),
            from.kind != .escrow, wallet != Self.clearingWallet,
            let to = WalletName("external:" + provider)
        else { return nil }
        return Self.handRecordKey(from: from, to: to, fen: fen)
    }

    static func handRecordKey(from: WalletName, to: WalletName, fen: Fen) -> UInt64 {
        Hash64.keyed(from.key, salt: Hash64.keyed(UInt64(fen), salt: to.key))
    }

    /// The case for a transfer that may record this refund a second time. A refund has one at most.
    public func doubt(ofTransfer transfer: String) -> CashierCase {
        var doubt = CashierCase(
            .maybeTwice, id: Repayment.counterpart(of: id, .case), provider: provider,
            fen: fen, reason: "transfer \(transfer) may record a refund that is booked already")
        (doubt.about, doubt.transaction) = (id, transaction)
        return doubt
    }
}

/// A plain transfer to a provider's wallet names no payment, so it always moves its money. If the
/// provider has reported an equal refund from the same wallet, a person must compare the two.
extension WalletMachine {
    /// Such a refund stays in memory for this long, since staff may record it weeks later.
    static let handRecordMs: Int64 = 31 * 86_400_000

    /// Call it just after the transfer's record.
    @inline(never)
    mutating func matchReportedRefund(
        from: WalletName, to: WalletName, fen: Fen, _ step: inout ShardStep
    ) {
        let key = Trade.handRecordKey(from: from, to: to, fen: fen)
        let transfer = TransferID(timeMs: step.timeMs, shard: step.shard, sequence: step.sequence)
        while let id = trades.reported[key]?.min() {
            trades.removeReported(id, key)
            guard let slot = trades.rows.find(Text64(id)) else { continue }
            var doubt = trades.rows[slot].trade.doubt(ofTransfer: transfer.description).trade
            let name = Text64(doubt.id)
            guard trades.rows.find(name) == nil, !trades.forgotten.contains(Hash64.text(name))
            else { continue }
            (doubt.version, doubt.createdMs) = (1, step.timeMs)
            return commit(.tradeChanged, TradeChange(from: nil, to: doubt), &step)
        }
    }
}
