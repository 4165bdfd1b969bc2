import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Closes the rains with `closesWhenSoldOut`, by the schedule of `SoldOutRains`.
extension PoolMachine {
    private static let closingsPerStep = 256

    /// Continues the scan and closes the rains that are due. Then asks for the next step.
    @inline(__always)
    mutating func tendSoldOutRains(_ log: inout ShardLog, into effects: inout EffectBuffer) {
        guard soldOutRains.dueMs != .max, heldPools > 0 else { return }
        let nowMs = Int64(log.now.monotonicNs / 1_000_000)
        if nowMs >= soldOutRains.dueMs { closeSoldOutRains(nowMs: nowMs, &log, into: &effects) }
        // The two clocks tick apart, and a deadline that changed with every step would reset a timer.
        let waitMs = soldOutRains.dueMs - nowMs
        let wakeMs = waitMs <= 0 ? log.now.wallMs : ((log.now.wallMs + waitMs) / 1_000 + 1) * 1_000
        effects.nextDeadlineMs = min(effects.nextDeadlineMs, wakeMs)
    }

    @inline(never)
    private mutating func closeSoldOutRains(
        nowMs: Int64, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let unpacked = pools.places
        let places = soldOutRains.nextPlaces(
            of: unpacked + small.packed.items.count, atMost: Archive.looksPerStep, nowMs: nowMs)
        for place in places {
            if place < unpacked {
                look(at: place, nowMs: nowMs, log, into: &effects)
            } else if small.packed.items[place - unpacked].awaitsClosing {
                let rain = small.packed.items[place - unpacked]
                guard !rain.isFree, log.isLocal(placement.home(of: rain.key)) else { continue }
                soldOutRains.add(rain.key, nowMs: nowMs)
            }
        }
        for _ in 0..<Self.closingsPerStep {
            guard let key = soldOutRains.takeDue(nowMs: nowMs) else { break }
            closeSoldOut(key, &log, into: &effects)
        }
        settle(&log, into: &effects)
    }

    private mutating func look(
        at pool: Int, nowMs: Int64, _ log: borrowing ShardLog, into effects: inout EffectBuffer
    ) {
        guard !pools[pool].isFree, pools[pool].treasury >= 0 else { return }
        let (key, treasury) = (pools[pool].key, pools[pool].treasury)
        guard treasuries[treasury].mayBeSoldOut, treasuries.isServedHere(treasury, pools, log),
            treasuries[treasury].control.terms.opensMs <= log.now.wallMs,
            !soldOutRains.contains(key)
        else { return }
        if !pools[pool].definition.liesAtHome {
            guard !commands.isAskingIfSoldOut(treasury) else { return }
            commands.inquire(
                treasury, for: .soldOut, treasuries, pools, &messenger, log, into: &effects)
        } else if let slot = pools[pool].held(0),
            slices[slot].books.granted == pools[pool].definition.units
        {
            soldOutRains.add(key, nowMs: nowMs)
        }
    }

    /// Takes the slices' reports about a rain that may be sold out.
    mutating func noteIfSoldOut(_ inquiry: Inquiry, _ log: borrowing ShardLog) {
        let home = treasuries[inquiry.treasury]
        guard inquiry.totals.granted == home.definition.units, inquiry.lost.isEmpty else { return }
        soldOutRains.add(home.pool, nowMs: Int64(log.now.monotonicNs / 1_000_000))
    }

    /// A rain that cannot close now is found again by a later scan.
    private mutating func closeSoldOut(
        _ key: PoolKey, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let home = placement.home(of: key)
        guard log.isLocal(home), log.isLeased(home), !log.isDiskFull else { return }
        unpack(key, log)
        guard let pool = pools.home(key), treasuries[pools[pool].treasury].mayBeSoldOut else {
            return
        }
        let treasury = pools[pool].treasury
        var control = treasuries[treasury].control
        // An operator who has paused the rain decides when it ends.
        guard !control.paused else { return }
        (control.closing, control.isSoldOut) = (true, true)
        let hasRoom = treasuries[treasury].operatorRequests.count < Limits.operatorRequestsPerPool
        change(
            treasury, to: control, requestHash: hasRoom ? SoldOutRains.markHash : 0, value: 0,
            actor: "soldout", &log, into: &effects)
    }
}

extension RetiredPool {
    /// True if the rain has closed by itself.
    var isSoldOut: Bool { requests.contains { $0.hash == SoldOutRains.markHash } }
}
