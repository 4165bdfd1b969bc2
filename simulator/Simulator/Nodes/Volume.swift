import EdgeCluster
import EdgeJournal
import EdgeRecovery
import EdgeTypes

/// A disk that can be taken out of a node, with what is known about its data directory.
struct Volume {
    var disk: VirtualDisk
    var notes = Notes()

    struct Notes {
        /// What a server keeps in `losses.json`.
        var losses = LossFile()
        /// What a server keeps about its time.
        var clock: ClockMemory?
        /// What a server keeps in `cluster.json`.
        var decisions: ArbiterRecord?

        // The truth, for the oracle only.
        /// The processes that have run on the directory.
        var boots: Set<UInt64> = []
        /// Of a backup: the processes that were running when it was made, with their records then.
        var unfinished: [UInt64: [SoleRecord]] = [:]
    }
}

extension SimulatedNode {
    /// A copy of the disk as it is now.
    func backUp(as number: UInt64) -> Volume {
        var copy = Volume(disk: disk.copy(number: number), notes: notes)
        if let records = replicas?.sole.records { copy.notes.unfinished[UInt64(boot)] = records }
        return copy
    }
}
