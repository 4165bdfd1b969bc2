import EdgeMachine
import EdgeMemory

/// A loop's journal, with the gate that says what may leave and the watch for stalls.
struct LoopCommit {
    private(set) var gate: CommitGate
    private(set) var stalls = StallWatch()
    private let disk: DiskSignals
    private var load = LoopLoad()
    /// The position that the replicas wait for the journal to reach; nil if none waits.
    private var awaited: UInt64?
    /// The last position that the core was told is durable.
    private var told: UInt64 = 0

    init(_ disk: DiskSignals, isReplicated: Bool) {
        self.disk = disk
        gate = CommitGate(isReplicated: isReplicated)
    }

    /// True while clients are not read because of the journal's backlog. A stalled disk ends that:
    /// requests are then rejected, which adds nothing to the backlog.
    var holdsClients: Bool { disk.isHeldBack && !stalls.isDiskStalled }

    /// Tells the next step about the state of the journal, and about the load.
    @inline(__always)
    mutating func describe(to batch: inout RequestBatch, isMemoryFull: Bool, nowNs: UInt64) {
        batch.isBusy = load.step(batch, nowNs: nowNs)
        let isDiskFull = disk.journal?.isFull ?? false
        batch.lacksOnlyMemory = !isDiskFull && isMemoryFull
        batch.storageIsFull = isDiskFull || isMemoryFull
        batch.isCaughtUp = disk.journal == nil || gate.isCaughtUp
        (batch.laneEnd, batch.laneSynced) = (gate.submitted, gate.committed)
    }

    /// Gives a step's entries to the journal.
    mutating func submit(_ effects: inout EffectBuffer, nowNs: UInt64) {
        guard let journal = disk.journal else { return effects.journal.removeAll() }
        let syncs = CommitGate.needsSync(effects)
        var position = gate.submitted
        // A reply may have read entries that were left to the periodic flush.
        if effects.journal.count > 0 || (syncs && gate.hasLazyEntries) {
            position = journal.submit(&effects.journal, needsSync: syncs)
            precondition(effects.journal.count == 0)
        }
        gate.didSubmit(upTo: position, syncs: syncs, isWatched: effects.asksForDurability)
        if syncs { watchDisk(nowNs: nowNs) }
    }

    mutating func demandSync(_ entries: inout ByteSink, nowNs: UInt64) {
        guard let journal = disk.journal, gate.hasLazyEntries else { return }
        _ = journal.submit(&entries, needsSync: true)
        gate.didDemandSync()
        watchDisk(nowNs: nowNs)
    }

    private func watchDisk(nowNs: UInt64) {
        if gate.isReplicated, gate.awaitsSync { disk.beginSilence(nowNs: nowNs) }
    }

    /// - Returns: as `CommitGate.noteReplicas`.
    mutating func noteReplicas(_ effects: borrowing EffectBuffer) -> Bool {
        if effects.wantsDisk { awaited = gate.submitted }
        return gate.noteReplicas(effects)
    }

    /// Takes the position that the journal has reported last.
    mutating func takeReport(nowNs: @autoclosure () -> UInt64) {
        gate.committed = disk.takeReport()
        if gate.isReplicated { disk.restartSilence(nowNs: gate.awaitsSync ? nowNs() : nil) }
    }

    /// The position to tell the core; nil if there is no news. The core is told at every commit while
    /// replicas wait, since under steady load they always wait for more.
    mutating func takeDurablePosition() -> UInt64? {
        guard let wanted = awaited, gate.committed > told || gate.committed >= wanted else {
            return nil
        }
        if gate.committed >= wanted { awaited = nil }
        told = gate.committed
        return told
    }

    /// - Returns: true if the stalled streams have changed.
    mutating func sweepStalls(_ timeout: RequestTimeout) -> Bool {
        let hasChanged = stalls.sweep(
            gate, isHeldBack: disk.isHeldBack, isDiskFull: disk.journal?.isFull ?? false, timeout)
        if hasChanged { disk.isStalled = stalls.isDiskStalled }
        return hasChanged
    }
}
