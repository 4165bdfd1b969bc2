import EdgeTypes

/// Notices the commit streams of a core on which something waits and nothing is committed.
///
/// The core rejects requests for the shards of such a stream (`RequestBatch.stalledStreams`),
/// which would otherwise pile up and end with an unknown outcome.
public struct StallWatch: Sendable {
    /// By stream: where it stood at the last sweep, and for how many sweeps it has stood there.
    private var streams: [(position: UInt64?, sweeps: Int64)] = []
    /// Bits by the number of a `CommitStream`.
    public private(set) var stalled: UInt64 = 0

    public init() {}

    public var isDiskStalled: Bool { stalled & (1 << UInt64(CommitStream.disk)) != 0 }

    /// Call it every `RequestTimeout.sweepMs`. Complexity: O(streams).
    ///
    /// - Parameters:
    ///   - isHeldBack: true while the journal's backlog keeps the core from reading requests.
    ///   - isDiskFull: true while the core rejects grants with `FULL`, which tells a client more.
    /// - Returns: true if `stalled` has changed.
    public mutating func sweep(
        _ gate: CommitGate, isHeldBack: Bool, isDiskFull: Bool, _ timeout: RequestTimeout
    ) -> Bool {
        let before = stalled
        let awaitsDisk = isHeldBack || (gate.awaitsSync && !isDiskFull)
        let positions = [awaitsDisk ? gate.committed : nil] + gate.awaitedReplicaPositions
        while streams.count < positions.count { streams.append((nil, 0)) }
        stalled = 0
        for (stream, position) in positions.enumerated() {
            let stands = position != nil && position == streams[stream].position
            streams[stream] = (position, stands ? streams[stream].sweeps + 1 : 0)
            if streams[stream].sweeps >= timeout.stallSweeps { stalled |= 1 << UInt64(stream) }
        }
        return stalled != before
    }
}
