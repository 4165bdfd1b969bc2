import Cashier
import Coordinator
import NIOConcurrencyHelpers

/// The `ProviderQueue` of each account, which all event loops of a node share.
package final class AccountQueues: @unchecked Sendable {
    // SAFETY: `lock` guards all variables, and a waiter runs only on its own event loop.
    private let lock = NIOLock()
    /// By `ProviderAccount.key`. Providers that are not configured share the empty key.
    private var queues: [String: AccountQueue] = [:]
    private var share = 1.0
    private var loops = 1

    static var nowMs: Int64 { Int64(monotonicNowNs() / 1_000_000) }

    /// Follows reloaded settings and moved shards.
    package func configure(_ accounts: [ProviderAccount], share: Double, loops: Int) {
        lock.withLock {
            self.share = share
            self.loops = loops
            for account in accounts {
                queues[account.key]?.configure(account.limits, share: share, loops: loops)
            }
        }
    }

    package var dueCount: Int { lock.withLock { queues.values.reduce(0) { $0 + $1.dueCount } } }

    package func backlog(of account: ProviderAccount) -> PayoutBacklog {
        lock.withLock {
            queues[account.key, default: queue(for: account)].backlog(nowMs: Self.nowMs)
        }
    }

    /// The last error, while this node's calls for the account keep failing.
    package func silence(of account: ProviderAccount) -> String? {
        lock.withLock { queues[account.key]?.silence(nowMs: Self.nowMs) }
    }

    /// Lets payouts that a run of failures has stopped try one, at their shards' next signal.
    ///
    /// - Returns: false if the account's payouts have not stopped.
    package func probePayouts(of account: ProviderAccount) -> Bool {
        lock.withLock { queues[account.key]?.probePayouts(nowMs: Self.nowMs) ?? false }
    }

    private func queue(for account: ProviderAccount?) -> AccountQueue {
        var queue = AccountQueue()
        queue.configure(account?.limits ?? [:], share: share, loops: loops)
        return queue
    }

    func step(_ account: ProviderAccount?, _ event: (inout AccountQueue, Int64) -> Void)
        -> [AccountQueue.Action]
    {
        lock.withLock {
            let (key, nowMs) = (account?.key ?? "", Self.nowMs)
            event(&queues[key, default: queue(for: account)], nowMs)
            return queues[key]?.advance(nowMs: nowMs) ?? []
        }
    }
}
