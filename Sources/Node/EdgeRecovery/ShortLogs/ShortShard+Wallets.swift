import Wallets

extension ShortShard {
    /// The command that makes the debits of this report's shard wait. It is safe to repeat.
    package var suspension: RepairCall {
        .suspend(shard, logEnd: max(entries, stored), sinceMs: sinceMs)
    }
}
