import EdgeMemory
import Simulator

/// A funded rain's money on its way. A slice's shard books its wins, credits the shards of the winners'
/// wallets, and sends the escrow one debit. The cores have no wallets here, so only the work is counted.
///
/// The times for gathering and the size of a record are those of the wallets' `Transit`.
extension CapacityRun {
    private static var itemsPerRecord: Int { 100 }
    private static var mostPayouts: Int { 16_384 }
    private static var bookingMs: Int { 400 }

    @inline(never)
    mutating func payOut(from loop: Int, pool: Int, _ clockNs: inout UInt64) {
        payouts.pending += 1
        payouts.lastWinNs = max(payouts.lastWinNs, clockNs)
        payouts.slices[loop].count += 1
        payouts.wins[loop][pool] += 1
        flushSlices(loop, &clockNs)
    }

    /// Handles a message or a timer of the payouts.
    @inline(never)
    mutating func moveMoney(_ message: InFlight, _ loop: Int, _ clockNs: inout UInt64) {
        let count = message.content
        // The read, and the write of the acknowledgement.
        clockNs += 2 * linkNs(Int(message.peer), loop)
        switch message.stage {
        case .payoutsDue:
            payouts.slices[loop].hasTimer = false
            flushSlices(loop, &clockNs)
        case .debit:
            payouts.escrowWaitNs = max(payouts.escrowWaitNs, clockNs - message.arrivedNs)
            book(0, records: 1, rows: 0, loop, &clockNs)
        case .credits:
            book(count, records: 1, rows: count, loop, &clockNs)
            payouts.pending -= count
            usage.wallets[loop] += count
            payouts.lastCreditNs = max(payouts.lastCreditNs, clockNs)
        case .moneyCopy:
            clockNs += service.cluster.work(payouts: count, records: message.records).loopNs
        case .entering, .forwarded, .deciding, .copying, .copied, .copyOnly, .syncing, .answered,
            .frame, .show, .withdrawn:
            preconditionFailure("the message carries no money")
        }
    }

    /// A layout puts all rains' slices of a loop on one shard, so they gather together.
    private mutating func flushSlices(_ loop: Int, _ clockNs: inout UInt64) {
        let slice = payouts.slices[loop]
        guard slice.count > 0 else { return }
        guard nowNs >= slice.dueNs || slice.count >= Self.mostPayouts else {
            if !slice.hasTimer { setTimer(loop, atNs: slice.dueNs) }
            return payouts.slices[loop].hasTimer = true
        }
        let gatherMs = max(slice.gatherMs, min(4 * (slice.count - 1), scenario.shards / 2, 2_000))
        payouts.slices[loop].restart(atNs: nowNs, forMs: max(gatherMs, Self.bookingMs))
        for pool in scenario.pools.indices where payouts.wins[loop][pool] > 0 {
            bookWins(payouts.wins[loop][pool], of: pool, loop, &clockNs)
            payouts.wins[loop][pool] = 0
        }
        flushGifts(withWinsOf: loop, &clockNs)
    }

    /// With a layout, a winner's wallet is on one of the shards that the slice serves. Otherwise it may be anywhere.
    private mutating func bookWins(_ wins: Int, of pool: Int, _ loop: Int, _ clockNs: inout UInt64)
    {
        let served = cluster.layout(of: scenario.pools[pool]) == nil ? [] : cluster.userShards[loop]
        let shards = UInt64(served.isEmpty ? scenario.shards : served.count)
        countLogged(bytes: wins * sizes.loggedWin, loop)
        var credits: [Int: Int] = [:]
        for index in 0..<UInt64(wins) {
            credits[Int(random.below(shards, .users, nowNs, index)), default: 0] += 1
        }
        var records = sendRecords(.debit, 1, pool, from: loop, to: home(of: pool), clockNs)
        for (shard, count) in credits.sorted(by: { $0.key < $1.key }) {
            let target = cluster.loop(ofShard: served.isEmpty ? shard : served[shard])
            records += sendRecords(.credits, count, pool, from: loop, to: target, clockNs)
        }
        book(wins, records: records, rows: 2 * wins, loop, &clockNs)
    }

    /// Charges one end's work to a loop, its backups and the store.
    private mutating func book(
        _ count: Int, records: Int, rows: Int, _ loop: Int, _ clockNs: inout UInt64
    ) {
        let work = service.cluster.work(payouts: count, records: records)
        clockNs += work.loopNs
        countLogged(bytes: records * sizes.loggedRecord, loop)
        payouts.needsSync = true
        storeRows(rows, loop, cpuNs: work.storeNs, atNs: nowNs)
        for backup in cluster.backups[loop] where !isKnownLost(backup) {
            var copy = InFlight(node: UInt16(backup), stage: .moneyCopy)
            (copy.content, copy.records) = (count, records)
            outgoing.append(takeFlight(copy))
        }
    }

    /// - Returns: the number of records.
    private mutating func sendRecords(
        _ stage: InFlight.Stage, _ count: Int, _ pool: Int, from loop: Int, to target: Int,
        _ clockNs: UInt64
    ) -> Int {
        var record = InFlight(
            node: UInt16(target), peer: UInt16(loop), pool: UInt16(pool), stage: stage)
        for sent in stride(from: 0, to: count, by: Self.itemsPerRecord) {
            record.content = min(count - sent, Self.itemsPerRecord)
            let slot = takeFlight(record)
            if target == loop {
                queue.push(timeNs: clockNs, payload: slot)
            } else {
                outgoing.append(slot)
            }
        }
        return (count + Self.itemsPerRecord - 1) / Self.itemsPerRecord
    }

    private mutating func setTimer(_ loop: Int, atNs: UInt64) {
        let slot = takeFlight(
            InFlight(node: UInt16(loop), peer: UInt16(loop), stage: .payoutsDue))
        queue.push(timeNs: atNs, payload: slot)
    }
}

/// The wins that have not reached their wallets.
struct PayoutProgress {
    /// What one shard has gathered and not sent.
    struct Gathered {
        var count = 0
        var dueNs: UInt64 = 0
        var hasTimer = false

        /// How long to gather after these items are sent.
        var gatherMs: Int { max(1, min(4 * (count - 1), 100), min(count / 2, 250)) }

        mutating func restart(atNs: UInt64, forMs: Int) {
            (count, dueNs) = (0, atNs + UInt64(forMs) * 1_000_000)
        }
    }

    /// By loop.
    var slices: [Gathered]
    /// The same payouts by loop, and then by pool.
    var wins: [[Int]]
    var pending = 0
    var lastWinNs: UInt64 = 0
    var lastCreditNs: UInt64 = 0
    /// The longest wait of a record at an escrow's loop.
    var escrowWaitNs: UInt64 = 0
    /// True if the current turn has journaled money.
    var needsSync = false

    init(_ scenario: CapacityScenario) {
        slices = Array(repeating: Gathered(), count: scenario.loops)
        wins = Array(repeating: scenario.pools.map { _ in 0 }, count: scenario.loops)
    }
}
