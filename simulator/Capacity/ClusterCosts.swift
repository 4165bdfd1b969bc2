/// The CPU time of idle work and of payouts. The defaults follow from the figures of 1 and 3 nodes
/// in `bench/README.md`; `bench/fleet-model` measures them on another machine.
struct ClusterCosts {
    /// A lone node's idle work in a second.
    var idleNs: UInt64 = 4_000_000
    /// What each node with which it shares shards adds to that: a node among three takes 9 ms.
    var partnerNs: UInt64 = 2_500_000
    /// What funding adds to a win, with two copies and the store's threads: 66 µs against 35.
    var payoutNs: UInt64 = 31_000
    /// The same for each record of credits between two shards. With it, a win in the model costs
    /// about the measured 48 µs more with 4,096 shards than with 64.
    var recordNs: UInt64 = 130_000

    init(_ costs: NodeCosts) {
        (idleNs, partnerNs) = (costs.idleNs ?? idleNs, costs.partnerNs ?? partnerNs)
        (payoutNs, recordNs) = (costs.payoutNs ?? payoutNs, costs.creditRecordNs ?? recordNs)
    }

    /// The work of one end, the escrow or the wallets: on each copy's loop, and on the store's thread.
    ///
    /// A transfer takes an event loop 7 µs, so two copies explain 14 of the 31 µs. That the ends
    /// share equally, and that a record divides as a payout does, is assumed.
    func work(payouts: Int, records: Int) -> (loopNs: UInt64, storeNs: UInt64) {
        let endNs = (UInt64(payouts) * payoutNs + UInt64(records) * recordNs) / 2
        return (endNs * 7 / 31, endNs * 17 / 31)
    }
}
