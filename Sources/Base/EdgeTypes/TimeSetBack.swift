/// The most recent occasion on which a shard's time was set back, to undo a jump of a clock.
///
/// It is durable, and the same on every replica.
public struct TimeSetBack: BitwiseCopyable, Hashable, Sendable {
    /// The domain of the record, and of the snapshot's section. No state machine has this number.
    public static let domain = DomainID(rawValue: 255)
    /// The record that sets the time back. It is the only entry whose time may be earlier than the
    /// previous entry's, and its header has the shard's new time.
    public static let record = DomainRecord(domain: domain, type: 1, bytes: [])

    /// The shard's time before it was set back. `toMs` is its time afterwards.
    public var fromMs: UnixMs
    public var toMs: UnixMs
    /// The highest value that `sortableMs` had reached. No entry before the record has a later
    /// time.
    public var peakMs: UnixMs

    public init(fromMs: UnixMs, toMs: UnixMs, peakMs: UnixMs) {
        self.fromMs = fromMs
        self.toMs = toMs
        self.peakMs = peakMs
    }

    /// A time for tokens and ids that never goes back. It advances from `peakMs` at half speed
    /// until the real time has caught up.
    public func sortableMs(_ timeMs: UnixMs) -> UnixMs {
        max(timeMs, peakMs + 1 + max(0, timeMs - toMs) / 2)
    }

    /// The time from which a timestamp's age is counted. A timestamp in the future was made before
    /// the time was set back, so it is at least as old as `toMs`.
    public func origin(ofStampMs stampMs: UnixMs, nowMs: UnixMs) -> UnixMs {
        stampMs > nowMs ? min(stampMs, toMs) : stampMs
    }
}

extension Entry {
    /// True for `TimeSetBack.record`.
    public var setsTimeBack: Bool {
        guard case .record(let record) = self else { return false }
        return record.domain == TimeSetBack.domain && record == TimeSetBack.record
    }
}

/// How the times of a core's shards compare with the node's time.
public struct ShardTimes: Equatable, Sendable {
    /// How far the furthest served shard is ahead of the node's time; 0 if none is.
    public var aheadMs: Int64 = 0
    /// The served shards that are ahead by more than `TimeVerdict.toleranceMs`.
    public var aheadCount = 0
    /// How often a shard was set back here since the process started.
    public var setBackCount: UInt64 = 0

    public init() {}

    /// Adds another core's shards.
    public mutating func add(_ other: ShardTimes) {
        aheadMs = max(aheadMs, other.aheadMs)
        aheadCount += other.aheadCount
        setBackCount += other.setBackCount
    }
}
