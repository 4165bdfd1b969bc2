import EdgeCore
import EdgeMemory
import EdgeTypes
import Simulator

/// The work for winners that no reply shows: the grants of a draw, and the store's rows.
extension CapacityRun {
    /// Charges the units that the loop's core has drawn in its last step.
    ///
    /// The core counts them for all pools together, so they count as funded if any draw is.
    @inline(never)
    mutating func chargeDrawnUnits(_ loop: Int, _ clockNs: inout UInt64) {
        let counted =
            nodes[loop].counters.grabs[Int(Outcome.granted.rawValue)]
            + nodes[loop].counters.orders[Int(Outcome.reserved.rawValue)]
        guard counted > servers[loop].granted else { return }
        let funded = scenario.pools.firstIndex { $0.draw != nil && $0.isFunded }
        while servers[loop].granted < counted {
            servers[loop].granted += 1
            clockNs &+= service.decisionNs(Outcome.granted.rawValue) &+ service.costs.journalNs
            clockNs &+= UInt64(scenario.replicas - 1) &* service.costs.copyNs / 2
            storeChange(loop, hasEvent: true, isWin: true, atNs: clockNs)
            if let funded { payOut(from: loop, pool: funded, &clockNs) }
        }
        lastGrantNs = max(lastGrantNs, clockNs)
    }

    /// Stores the row of a grant, a payment or a draw's entries. An event is a further row, except
    /// a win's for consumers that do not wait for the store.
    @inline(__always)
    mutating func storeChange(_ loop: Int, hasEvent: Bool, isWin: Bool, atNs: UInt64) {
        lastChangeNs = max(lastChangeNs, atNs)
        let isEarly = scenario.consumersAfter == .commit
        let rows = hasEvent && consumers != nil && !(isWin && isEarly) ? 2 : 1
        storeRows(rows, loop, cpuNs: UInt64(rows) * service.storeRowNs, atNs: atNs)
        let storedNs = max(store.freeNs, writersFreeNs[loop / scenario.cores])
        if hasEvent { consumers?.take(isEarly ? atNs : storedNs) }
    }

    /// A row needs the CPU of its node, that node's one writer, and the database.
    @inline(__always)
    mutating func storeRows(
        _ rows: Int, _ loop: Int, cpuNs: UInt64, atNs: UInt64, isOfRoom: Bool = false
    ) {
        for _ in 0..<rows { store.take(atNs) }
        let (node, writeNs) = (
            loop / scenario.cores, UInt64(rows) * 1_000_000_000 / scenario.writerRows
        )
        writersFreeNs[node] = max(writersFreeNs[node], atNs) &+ max(writeNs, cpuNs)
        longestWriterLagNs = max(longestWriterLagNs, writersFreeNs[node] &- atNs)
        chargeThreads(cpuNs, loop)
        if !isOfRoom {
            show.poolsStoredNs = max(show.poolsStoredNs, store.freeNs, writersFreeNs[node])
        }
        let everyNs = batchNs
        if !show.batches.isEmpty, show.batches[node].allows(atNs: atNs, everyNs: everyNs) {
            chargeThreads(service.show.batchNs, loop)
        }
    }

    /// Counts work beside the event loop, which gets a busy CPU only in part.
    @inline(__always)
    mutating func chargeThreads(_ cpuNs: UInt64, _ loop: Int) {
        processors[servers[loop].cpu].storeBacklogNs &+= cpuNs
        storeCPUNs &+= cpuNs
    }

    /// A busy writer begins a batch this often.
    private var batchNs: UInt64 { 250_000_000 }

    /// True if the store may lack some of a node's rows now.
    func hasUnstoredRows(_ node: Int) -> Bool {
        writersFreeNs[node] > 0 && max(store.freeNs, writersFreeNs[node]) + batchNs > nowNs
    }

    var settlement: Settlement {
        var storedNs = max(store.freeNs, writersFreeNs.max() ?? 0)
        for cpu in 0..<processors.count where processors[cpu].storeBacklogNs > 0 {
            storedNs = max(storedNs, processors[cpu].freeNs + processors[cpu].storeBacklogNs)
        }
        func seconds(_ fromNs: UInt64, _ toNs: UInt64) -> Double {
            Double(toNs - min(fromNs, toNs)) / 1e9
        }
        // A show goes on after its last grant. That time is no lag, but a backlog at its end is.
        let endNs = max(lastChangeNs, scenario.audience?.durationNs ?? 0)
        let storeSeconds = max(
            seconds(lastChangeNs, show.poolsStoredNs + batchNs), seconds(endNs, storedNs + batchNs))
        var result = Settlement(
            storeSeconds: storeSeconds, uncredited: payouts.pending,
            nodesLostWithRows: losses.reduce(0) { $0 + $1.nodesWithRows })
        if let consumers {
            let waitNs = scenario.consumersAfter == .commit ? 0 : batchNs
            result.consumersSeconds = seconds(lastChangeNs, consumers.freeNs + waitNs)
        }
        if scenario.pools.contains(where: \.isFunded) {
            result.walletsSeconds = seconds(payouts.lastWinNs, payouts.lastCreditNs)
            result.escrowWaitSeconds = seconds(0, payouts.escrowWaitNs)
        }
        return result
    }
}
