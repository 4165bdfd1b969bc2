/// The two steps in which a closed rain of one slice leaves memory.
public enum Retirement: Hashable, Sendable {
    /// Gives the store all that replies about the rain need. It may be written more than once.
    indirect case recorded(RetiredRain)
    /// The rain leaves memory. The store has its record, which is the shard's entry `recordedAt`.
    case dropped(recordedAt: UInt64)
}

/// The final state of a rain that has left memory, as the store keeps it.
public struct RetiredRain: Hashable, Sendable {
    /// An operator's request id, as a hash, and a digest of the values that came with it.
    public struct OperatorRequest: Hashable, Sendable {
        public var hash: UInt64
        public var value: Int64

        public init(hash: UInt64, value: Int64) {
            self.hash = hash
            self.value = value
        }
    }

    /// The most request ids that a record keeps, so that it fits in a journal entry.
    public static let mostRequests = 1_024

    /// Without its `userSecret`, which no store shows.
    public var definition: PoolDefinition
    public var terms: PoolTerms
    public var createdMs: UnixMs = 0
    public var granted: Int64 = 0
    public var grantedFen: Fen = 0
    /// Packets that went back to the funder.
    public var returned: Int64 = 0
    /// True if the slice was quarantined and never released.
    public var isLost = false
    /// All claims lie between these two entries of the home shard.
    public var openedAt: UInt64 = 0
    public var sealedAt: UInt64 = 0
    /// The latest requests, oldest first.
    public var requests: [OperatorRequest] = []

    public init(_ definition: PoolDefinition, terms: PoolTerms) {
        self.definition = definition
        self.terms = terms
    }
}

extension PoolDefinition {
    /// True for a rain with one slice. All of it lies on its home shard, so one entry can drop it.
    public var canRetire: Bool { kind != .stock && slices == 1 }

    /// True for a rain that only the nodes of its home shard need to know.
    public var isSmallRain: Bool { canRetire && units <= Limits.smallRainPackets }
}
