import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

// `patch` adds this file to the module Pools of its copy. The edits call these functions.

extension PoolMachine {
    /// True if this core holds a treasury or slice of another definition of the name.
    func clashes(_ definition: PoolDefinition, _ key: PoolKey) -> Bool {
        guard mutant("definitionsClash"), let known = pools.find(key) else { return false }
        return pools[known].definition != definition
            && (pools[known].treasury >= 0 || pools[known].hasSlices)
    }
}

extension StockBook {
    /// Archives a slice even if it has open orders.
    public mutating func archiveAnyway(slot: Int) { archive(slot) }

    /// Makes a compaction forget which orders have changed since it read them.
    public mutating func forgetChanges() { compaction?.changed = [] }

    /// Reissues the numbers of orders that have left the log.
    public mutating func reuseNumbers() { base = UInt64(numbers.count) }

    /// Removes every hold's deadline, so that no order expires.
    public mutating func forgetHolds() {
        for number in 0..<orders.count where orders[number].state == .reserved {
            holds.remove(UInt32(number))
        }
    }
}
