import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Inboxes
import Pools

/// Connects the pools' draws and groups with the machines of other domains.
extension EdgeNode {
    /// Tells the core who is banned. A draw passes these users over, and waits for the first call.
    public mutating func setBans(_ list: AccessList = AccessList()) { pools.bans = list.onlyBans }

    /// Has the pools take what `PoolRelay` has passed to them, and commits what they decide.
    mutating func passWorkToPools(into effects: inout EffectBuffer) {
        while domains.hasPoolWork {
            for work in domains.takePoolWork() {
                guard let call = pools.perform(work, &log, into: &effects) else { continue }
                domains.serve(call, &log, into: &effects)
            }
        }
    }

    /// Sends this step's winners a notice through their inboxes. A shard whose outbox is backed up
    /// sends none, so that notices never hold up money.
    mutating func tellWinners(into effects: inout EffectBuffer) {
        var left = Swift.exchange(&pools.notices, with: [])[...]
        while let shard = left.first?.shard {
            let some = left.prefix(RelayedNotices.limit).prefix { $0.shard == shard }
            left.removeFirst(some.count)
            guard log.isLocal(shard), log.isLeased(shard),
                domains.hasSpareOutbox(placement.localIndex(of: shard))
            else { continue }
            let call = RelayedNotices(some.map { ($0.user, $0.json) }).call(on: shard)
            domains.serve(call, &log, into: &effects)
        }
    }
}
