import EdgeMachine
import EdgeTypes
import RoomTypes

/// What a loss of acknowledged entries does to the world's history and to its clients.
extension World {
    /// How long a client keeps asking a pool whose shards disagree.
    private static let brokenPoolPatienceNs: UInt64 = 15_000_000_000

    /// A shard continues after the sequence `last` without the entries `gone`, and with `gained`.
    func lose(
        _ gone: [EpochLogs.Frame], gaining gained: [EpochLogs.Frame], of shard: ShardID,
        after last: UInt64, isReported: Bool
    ) {
        note("shard \(shard) loses \(gone.map(\.entry)), and gains \(gained.map(\.entry))")
        probe(.entriesLost)
        let history = histories[0]
        func record(_ frame: EpochLogs.Frame, isStored: Bool) {
            let pool = frame.entry.pool(in: history.live)
            lost.add(
                frame.header, frame.entry, of: pool, isStored: isStored, isReported: isReported,
                atNs: nowNs)
        }
        let before = scenario.hasWallets ? StoredWallets(history) : nil
        for frame in gone {
            record(frame, isStored: frame.header.sequence <= history.stored(shard))
        }
        history.replace(shard, after: last, with: gained.map(\.bytes))
        for frame in gained { record(frame, isStored: false) }
        if let before { lost.wallets.append((before, StoredWallets(history))) }
    }

    /// Fails the run, unless a lost entry explains the problem.
    func fail(_ oracle: String, _ detail: String, unlessLost item: LossLedger.Item) {
        if !lost.has(item) { fail(oracle, detail) }
    }

    /// True if the pool's shards may disagree since a loss.
    func isBroken(_ pool: Int) -> Bool { lost.has(.agreement(pools[pool].key)) }

    /// False if a loss has made a reply unpredictable: its pool may have been created again with another
    /// seed.
    func canJudge(_ operation: Operation) -> Bool {
        !lost.has(.creation(pools[operation.pool].key))
    }

    /// True if a client that has waited for a pool since `ns` gives up, because the pool is broken.
    func givesUp(on pool: Int, waitingSince ns: UInt64) -> Bool {
        guard isBroken(pool), phase != .crowd, isWhole,
            nowNs > max(ns, lost.lastNs ?? 0) + Self.brokenPoolPatienceNs
        else { return false }
        probe(.poolBroken)
        return true
    }

    /// True if records of wallets are lost, or entries of the pools that the wallets' clients use.
    var hasLostMoney: Bool {
        lost.has(.records(GrantPayee.domain))
            || lost.pools.contains { histories[0].number(of: $0) == nil }
    }
}
