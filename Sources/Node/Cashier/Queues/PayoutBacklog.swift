import EdgeTypes
import Wallets

/// The payouts of one account that wait on the shards that a node leads.
public struct PayoutBacklog: Equatable, Sendable {
    public var count = 0
    public var fen: Fen = 0
    /// When the last will have been sent, at the present pace. Nil while they are paused.
    public var doneInMs: Int64?
}

/// The last `WaitingPayouts` of each shard.
struct ShardPayouts<Listener> {
    private struct Key: Hashable {
        let shard: ShardID
        let provider: String
    }

    private var signals: [Key: (payouts: WaitingPayouts, listener: Listener, atMs: Int64)] = [:]
    /// How many payouts the signals name.
    private(set) var namedCount = 0

    mutating func replace(_ payouts: WaitingPayouts, from listener: Listener, nowMs: Int64) {
        precondition(payouts.next.count <= payouts.count)
        let key = Key(shard: payouts.shard, provider: payouts.provider)
        namedCount += payouts.next.count - (signals[key]?.payouts.next.count ?? 0)
        signals[key] = payouts.count > 0 ? (payouts, listener, nowMs) : nil
    }

    /// A shard that has missed a signal has probably moved to another node.
    mutating func removeStale(nowMs: Int64) {
        for (key, signal) in signals where nowMs - signal.atMs > WaitingPayouts.intervalMs + 2_000 {
            namedCount -= signal.payouts.next.count
            signals[key] = nil
        }
    }

    /// O(shards).
    func namesAny(where isWanted: (_ provider: String) -> Bool) -> Bool {
        namedCount > 0
            && signals.contains { !$0.value.payouts.next.isEmpty && isWanted($0.key.provider) }
    }

    /// - Complexity: O(shards).
    mutating func removeOldest(where isWanted: (_ provider: String) -> Bool)
        -> (id: String, listener: Listener)?
    {
        var oldest: (key: Key, payout: (sinceMs: UnixMs, id: String))?
        for (key, signal) in signals {
            guard let first = signal.payouts.next.first, isWanted(key.provider) else { continue }
            if oldest.map({ first < $0.payout }) ?? true { oldest = (key, first) }
        }
        guard let oldest, let listener = signals[oldest.key]?.listener else { return nil }
        remove(oldest.payout.id, from: oldest.key)
        return (oldest.payout.id, listener)
    }

    /// The oldest of the payouts that are named by their size, and are no larger than this.
    func oldest(of provider: String, upToFen mostFen: Fen) -> (id: String, listener: Listener)? {
        guard mostFen > 0 else { return nil }
        let firsts = signals.values.filter { $0.payouts.provider == provider }.compactMap {
            signal in
            signal.payouts.bySize.first { $0.fen <= mostFen }.map { ($0, signal.listener) }
        }
        return firsts.min { $0.0 < $1.0 }.map { ($0.0.id, $0.1) }
    }

    mutating func remove(_ id: String) { for key in Array(signals.keys) { remove(id, from: key) } }

    private mutating func remove(_ id: String, from key: Key) {
        signals[key]?.payouts.bySize.removeAll { $0.id == id }
        guard let index = signals[key]?.payouts.next.firstIndex(where: { $0.id == id }) else {
            return
        }
        signals[key]?.payouts.next.remove(at: index)
        namedCount -= 1
    }

    /// - Parameter perSecond: nil during a pause.
    func backlog(perSecond: Double?, isShort: (_ provider: String) -> Bool) -> PayoutBacklog {
        var backlog = PayoutBacklog()
        for signal in signals.values {
            backlog.count += signal.payouts.count
            backlog.fen += signal.payouts.fen
        }
        if backlog.count == 0 {
            backlog.doneInMs = 0
        } else if let perSecond,
            !signals.values.contains(where: { $0.payouts.isFrozen || isShort($0.payouts.provider) })
        {
            backlog.doneInMs = Int64(1_000 * Double(backlog.count) / perSecond)
        }
        return backlog
    }
}
