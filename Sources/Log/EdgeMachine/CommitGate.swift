public import EdgeMemory
public import EdgeTypes

/// Decides when a core's journal lane is synced, and which replies and messages may leave.
///
/// The server and the simulator both use it, so the simulator tests the rule that production runs.
/// Positions are byte offsets in the lane.
public struct CommitGate: Sendable {
    /// The end of what the journal has been given.
    public private(set) var submitted: UInt64 = 0
    /// The end of what is on the disk.
    public var committed: UInt64 = 0
    /// The end of what the journal has been asked to sync at once.
    public private(set) var wanted: UInt64 = 0
    /// The core is told when everything up to here is committed: `RequestBatch.isCaughtUp`.
    public private(set) var watched: UInt64 = 0
    /// By `CommitStream`: the position up to which the replicas hold everything.
    private var released = InlineArray<64, UInt64>(repeating: .max)
    /// The number of streams in use.
    private var streams = 1
    /// True if replies also wait for replicas.
    public let isReplicated: Bool
    private let passing = PassedByAddress()

    public init(isReplicated: Bool) { self.isReplicated = isReplicated }

    /// True if something that the step produced waits for the disk. Otherwise its entries are left to
    /// the journal's periodic flush: a `replicated` pool's reply needs only the replicas' memory.
    public static func needsSync(_ effects: borrowing EffectBuffer) -> Bool {
        effects.asksForDurability || effects.wantsDisk
            || effects.signals.contains { $0.state == .pending }
            || effects.frames.contains { CommitStream.needsDisk($0.stream) }
            || effects.replies.contains { $0.waitsForJournal && CommitStream.needsDisk($0.stream) }
    }

    /// True if some entries are neither on the disk nor part of a sync that was asked for.
    public var hasLazyEntries: Bool { submitted > max(committed, wanted) }

    /// True if a sync that was asked for has not ended.
    public var awaitsSync: Bool { wanted > committed }

    /// True if the disk and the replicas hold everything that the core asked about.
    public var isCaughtUp: Bool { mayLeave(watched, CommitStream.all | CommitStream.andDisk) }

    /// For each stream but the disk's: how far the replicas have come; nil if nothing waits on it.
    var awaitedReplicaPositions: [UInt64?] {
        (1..<max(1, streams)).map { released[$0] == .max ? nil : released[$0] }
    }

    /// The position that the replies and messages of the last step wait for; 0 if they need not wait.
    public var stepEnd: UInt64 { isReplicated || submitted > committed ? submitted : 0 }

    /// Notes that the journal has taken a step's entries, and now ends at `position`.
    public mutating func didSubmit(upTo position: UInt64, syncs: Bool, isWatched: Bool) {
        precondition(position >= submitted)
        submitted = position
        if syncs { wanted = position }
        if isWatched { watched = position }
    }

    /// Notes that the journal was asked to sync all that it has.
    public mutating func didDemandSync() { wanted = submitted }

    /// Takes from a step how far the replicas have come.
    ///
    /// - Returns: false if they have come no further, so that all that was held still is.
    @discardableResult
    public mutating func noteReplicas(_ effects: borrowing EffectBuffer) -> Bool {
        streams = effects.streams
        var hasAdvanced = false
        for stream in 1..<streams {
            if effects.released[stream] > released[stream] { hasAdvanced = true }
            released[stream] = effects.released[stream]
        }
        return hasAdvanced
    }

    /// True if something that waits on `stream` for `position` may leave.
    @inlinable
    public func mayLeave(_ position: UInt64, _ stream: UInt8) -> Bool {
        if stream == CommitStream.disk || !isReplicated { return position <= committed }
        if CommitStream.needsDisk(stream), position > committed { return false }
        return replicasHold(position, stream)
    }

    @usableFromInline
    func replicasHold(_ position: UInt64, _ stream: UInt8) -> Bool {
        if CommitStream.isAll(stream) {
            for stream in 1..<streams where released[stream] < position { return false }
            return true
        }
        let group = CommitStream.number(stream)
        return group == Int(CommitStream.disk) || released[group] >= position
    }
}
