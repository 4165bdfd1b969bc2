public import EdgeTypes

/// How far an arbiter has come. It only grows, unless the arbiter is restored from a copy.
public struct ArbiterPosition: Hashable, Comparable, Sendable {
    /// The number of the last acceptance; 0 if there was none.
    public var generation: Int64
    public var revision: Int64

    public init(generation: Int64, revision: Int64) {
        self.generation = generation
        self.revision = revision
    }

    public static func < (left: Self, right: Self) -> Bool {
        (left.generation, left.revision) < (right.generation, right.revision)
    }

    /// The position after an acceptance.
    ///
    /// The generation is a time, because a counter would repeat if one backup were restored twice.
    /// The revision is beyond any that a node has read, so every node reads all rows again.
    public func accepted(nowMs: UnixMs) -> ArbiterPosition {
        let next = max(generation + 1, nowMs)
        return ArbiterPosition(generation: next, revision: max(revision + (1 << 20), next << 10))
    }
}

/// What one process has seen of its arbiter. With it, the process notices an arbiter that has lost
/// decisions, and brings them back after an acceptance. Every engine uses these rules.
public struct ArbiterMemory: Sendable {
    /// The node that this process is, once it has registered or attended.
    public var own: ClusterNode?
    /// The decisions that the process has read, made or been told.
    public var known = ArbiterRecord()
    /// Nil before the first call.
    public private(set) var seen: ArbiterPosition?
    /// True until a node that has attended reads the arbiter. Its addresses may be older than the copy's.
    private var isFromDisk = false

    public init() {}

    /// True if an arbiter at this position lacks changes that the process has seen.
    public func isAhead(of position: ArbiterPosition) -> Bool {
        seen.map { position < $0 } ?? false
    }

    /// True if the arbiter was accepted since the last call. The process must then `report` before
    /// it does anything else.
    public func owesReport(at position: ArbiterPosition) -> Bool {
        seen.map { $0.generation != position.generation } ?? false
    }

    /// Adds what this process knows to an arbiter's content.
    public func report(to content: inout ArbiterContent) throws(ArbiterRejection) {
        try content.report(known, from: own)
        if own != nil, !isFromDisk { content.takeAddresses(from: known) }
    }

    /// Notes a position of the accepted arbiter. A report that was owed must be stored by now.
    public mutating func note(_ position: ArbiterPosition) {
        if owesReport(at: position) { isFromDisk = false }
        if owesReport(at: position) || !isAhead(of: position) { seen = position }
    }

    /// The position to leave in an arbiter that was rolled back, so that its next acceptance
    /// exceeds all that this process has seen.
    public func highWaterMark(over position: ArbiterPosition) -> ArbiterPosition {
        ArbiterPosition(
            generation: max(position.generation, seen?.generation ?? 0),
            revision: max(position.revision, seen?.revision ?? 0))
    }

    /// This process accepts the arbiter itself, so earlier positions no longer count.
    public mutating func forgetPosition() { seen = nil }

    /// A node starts beside an arbiter that is not accepted. It reports after the next acceptance.
    public mutating func attend(_ own: ClusterNode, kept: ArbiterRecord?, generation: Int64) {
        self.own = own
        if let kept { known = kept }
        isFromDisk = true
        seen = seen ?? ArbiterPosition(generation: generation, revision: 0)
    }

    /// Returns the outcome of a compare-and-set, and remembers the shard's configuration.
    ///
    /// - Parameter held: the configuration right after it; nil if it is missing or damaged.
    public mutating func outcome(
        of change: ConfigurationChange, leaving held: ShardConfiguration?
    ) -> ConfigurationOutcome {
        guard let held, held != change.expected else { return .unknown }
        precondition(held.shard == change.next.shard)
        known.remember([held])
        return change.outcome(against: held)
    }
}
