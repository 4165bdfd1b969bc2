import Pools

extension EdgeNode {
    /// Tells a recovered core that its state is from a backup. Call it before `finishRecovery`.
    public mutating func noteRestore() { pools.noteRestore(log) }
}
