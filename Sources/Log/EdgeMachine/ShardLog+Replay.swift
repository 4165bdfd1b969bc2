import EdgeCluster
import EdgeMemory
public import EdgeTypes

/// An entry does not follow from the state before it: the journal is not the one that was written.
public struct ReplayError: Error, Sendable, CustomStringConvertible {
    public let header: EntryHeader
    public let reason: String

    public init(header: EntryHeader, reason: String) {
        self.header = header
        self.reason = reason
    }

    public var description: String {
        "shard \(header.shard), sequence \(header.sequence): \(reason)"
    }
}

extension EntryHeader {
    /// Past the year 280,000, and far from overflow in any sum of times.
    public static let latestMs: UnixMs = 1 << 53

    /// False if no correct program can have written this time.
    @inlinable public var hasSoundTime: Bool { timeMs >= 0 && timeMs <= Self.latestMs }
}

/// Entries that another process wrote: from the journal at a restart, or from the primary.
extension ShardLog {
    /// Checks that an entry is the next one of a shard of this core.
    ///
    /// - Parameter entry: nil for a claim.
    /// - Returns: the shard's local index.
    public func follow(_ header: EntryHeader, with entry: Entry? = nil) throws(ReplayError) -> Int {
        guard Int(header.shard) < placement.shards,
            !isReplicated && owners[Int(header.shard)] != Self.noOwner
                ? isLocal(header.shard) : placement.core(of: header.shard) == core
        else { throw ReplayError(header: header, reason: "not a shard of this core") }
        guard header.hasSoundTime else {
            throw ReplayError(header: header, reason: "an impossible time")
        }
        let local = placement.localIndex(of: header.shard)
        let last = shards[local].sequence
        guard header.sequence == last + 1 || entry.map({ header.follows(last, with: $0) }) == true
        else { throw ReplayError(header: header, reason: "sequence \(last + 1) is missing") }
        return local
    }

    /// Moves a shard's log past an entry that has been applied.
    @inlinable
    public mutating func advance(_ local: Int, _ header: EntryHeader) {
        if !shards[local].isTouched { touch(local) }
        shards[local].sequence = header.sequence
        shards[local].epoch = max(shards[local].epoch, header.epoch)
        shards[local].timeMs = max(shards[local].timeMs, header.timeMs)
    }
}
