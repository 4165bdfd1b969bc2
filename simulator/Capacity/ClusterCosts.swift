/// The CPU time of idle work, of cold caches and of payouts. The defaults are round figures from
/// `bench/fleet-model`, which measures them on another machine too.
struct ClusterCosts {
    /// A lone node's idle work in a second.
    var idleNs: UInt64 = 4_000_000
    /// What each node with which it shares shards adds to that.
    var partnerNs: UInt64 = 1_500_000
    /// What an HTTP or WebSocket request takes more on a cluster with backups, beyond its copy.
    /// Profiles show it spread over all code, as cold caches would be.
    let coldNs: UInt64
    /// What funding adds to a win, with two copies and the store's threads.
    var payoutNs: UInt64 = 12_000
    /// The same for each record of credits between two shards.
    var recordNs: UInt64 = 70_000

    init(_ costs: NodeCosts) {
        (idleNs, partnerNs) = (costs.idleNs ?? idleNs, costs.partnerNs ?? partnerNs)
        (payoutNs, recordNs) = (costs.payoutNs ?? payoutNs, costs.creditRecordNs ?? recordNs)
        coldNs = costs.coldNs ?? (costs.readNs + costs.writeNs + costs.httpNs) * 4 / 5
    }

    /// Gossip and the arbiter take about half as much as a lone node's timers.
    func idleNs(partners: Int, nodes: Int) -> UInt64 {
        idleNs + (nodes > 1 ? idleNs / 2 : 0) + UInt64(partners) * partnerNs
    }

    /// The work of one end, the slice or the wallets: on each copy's loop, and on the store's thread.
    ///
    /// By the threads' CPU clocks, the booking node spends an eighth of a payout on its loop and a
    /// quarter on the store. That a record divides in the same way is assumed.
    func work(payouts: Int, records: Int) -> (loopNs: UInt64, storeNs: UInt64) {
        let allNs = UInt64(payouts) * payoutNs + UInt64(records) * recordNs
        return (allNs / 8, allNs / 4)
    }
}
