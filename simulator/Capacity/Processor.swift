import Simulator

/// One CPU. It runs the turns of one or more event loops, the store's thread, and nothing during
/// the machine's stalls.
struct Processor: BitwiseCopyable {
    /// When the CPU can begin another turn.
    var freeNs: UInt64 = 0
    /// The loop that ran last. It yields to loops that are waiting.
    var lastLoop = -1
    var waitingLoops = 0
    /// The part of the CPU that its loops' heartbeats, probes and timers take.
    var idleShare = 0.0
    /// CPU time that the store's thread still needs.
    var storeBacklogNs: UInt64 = 0
    /// CPU time that the scheduler owes that thread.
    private var storeCreditNs: UInt64 = 0
    private var nextStallNs = UInt64.max
    private var stalls: UInt64 = 0
    private let key: UInt64

    /// The kernel runs the store's thread for about this long at a time.
    private static let sliceNs: UInt64 = 3_000_000

    init(index: Int, _ service: borrowing ServiceTimes, _ random: RandomSource) {
        key = UInt64(index)
        if service.stall != nil { nextStallNs = gapNs(service, random) }
    }

    /// Begins a turn.
    ///
    /// - Returns: how long a stall that is going on delays it.
    @inline(__always)
    mutating func begin(
        atNs nowNs: UInt64, _ service: borrowing ServiceTimes, _ random: RandomSource
    ) -> UInt64 {
        // The store's thread had the CPU while no loop wanted it.
        storeBacklogNs &-= min(storeBacklogNs, nowNs &- min(nowNs, freeNs))
        return nextStallNs > nowNs ? 0 : stall(atNs: nowNs, service, random)
    }

    /// Ends a turn that used `costNs` of the CPU, and gives the store's thread its share.
    @inline(__always)
    mutating func end(atNs doneNs: UInt64, costNs: UInt64, storeShare: Double) {
        freeNs = doneNs &+ UInt64(Double(costNs) * idleShare / max(0.01, 1 - idleShare))
        guard storeBacklogNs > 0 else { return }
        storeCreditNs &+= UInt64(Double(costNs) * storeShare / (1 - storeShare))
        guard storeCreditNs >= Self.sliceNs else { return }
        let takenNs = min(storeCreditNs, storeBacklogNs)
        storeBacklogNs &-= takenNs
        storeCreditNs = 0
        freeNs &+= takenNs
    }

    /// A stall that began during the last turn takes effect after it.
    private mutating func stall(
        atNs nowNs: UInt64, _ service: borrowing ServiceTimes, _ random: RandomSource
    ) -> UInt64 {
        var endNs: UInt64 = 0
        while nextStallNs <= nowNs, let lengths = service.stall {
            endNs =
                max(nextStallNs, freeNs, endNs)
                + lengths.sampleNs(random.word(.service, key, stalls))
            stalls += 1
            nextStallNs = endNs + gapNs(service, random)
        }
        return endNs > nowNs ? endNs - nowNs : 0
    }

    private func gapNs(_ service: borrowing ServiceTimes, _ random: RandomSource) -> UInt64 {
        let meanNs = UInt64(min(1e9 / service.costs.stallsPerSecond, 1e15))
        return Distribution.exponential(meanNs: meanNs)
            .sampleNs(random.word(.service, ~key, stalls))
    }
}
