import EdgeTypes

extension TransitVerdict {
    /// Leaves out what repairs have made up for. A repair corrects a wallet's sum, so each wallet keeps
    /// at most one discrepancy that is not stuck.
    ///
    /// - Parameter corrected: by wallet, what it was given for missing credits.
    mutating func deduct(_ corrected: [WalletName: Fen], shards: Int) {
        var left = corrected.mapValues { 0 &- $0 }
        var senders: [WalletName: ShardID] = [:]
        for one in discrepancies where one.kind != .stuck {
            left.add(one.fen, to: one.wallet)
            senders[one.wallet] = min(one.sender, senders[one.wallet] ?? .max)
        }
        discrepancies.removeAll { $0.kind != .stuck }
        for (wallet, fen) in left {
            let receiver = wallet.shard(of: shards)
            discrepancies.append(
                WalletDiscrepancy(
                    kind: fen > 0 ? .missing : .doubled, wallet: wallet,
                    sender: senders[wallet] ?? receiver, receiver: receiver, fen: fen))
        }
        for (wallet, fen) in corrected { unarrivedFen.add(0 &- fen, to: wallet) }
    }
}
