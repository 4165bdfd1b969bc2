import EdgeTypes

/// When each shard of a core last came back from an outage, in which it could take no payment.
///
/// An order that fell due before that moment expires `outageGraceMs` after it, so that the payments
/// which were made meanwhile can be reported. An outage is a restart, a change of primary, a time without the
/// lease (silent replicas or a stalled disk), or a pause of the process. Nothing here is journaled: a
/// new primary gives its own grace.
struct Outages: Sendable {
    /// A step that comes later than this after its deadline shows that the process was paused.
    static let pauseMs: Int64 = 1_000
    /// How often a shard without its lease is checked while some of its orders are due.
    static let checkMs: Int64 = 100

    /// By local shard.
    private var endsMs: [UnixMs]
    private var latestEndMs: UnixMs = 0
    /// By local shard: when to check its lease again; nil while no outage is known.
    private var checksMs: [UnixMs?]
    private var lastStep: Instant?

    init(shards: Int) {
        endsMs = Array(repeating: 0, count: shards)
        checksMs = Array(repeating: nil, count: shards)
    }

    /// Orders that were due by this time get the grace.
    func endMs(_ local: Int) -> UnixMs { endsMs[local] }

    /// When the shard's orders need a step, given the first deadline of its holds.
    func dueMs(_ local: Int, holdsMs: UnixMs) -> UnixMs { checksMs[local] ?? holdsMs }

    /// Records that a shard serves again.
    mutating func end(_ local: Int, at now: Instant) {
        (endsMs[local], checksMs[local]) = (now.wallMs, nil)
        latestEndMs = max(latestEndMs, now.wallMs)
        lastStep = now
    }

    /// Notes the lease of a shard whose `dueMs` has come.
    ///
    /// - Returns: false if its orders must wait.
    mutating func mayExpire(_ local: Int, isLeased: Bool, at now: Instant) -> Bool {
        if !isLeased {
            checksMs[local] = now.wallMs + Self.checkMs
        } else if checksMs[local] != nil {
            end(local, at: now)
        }
        return isLeased
    }

    /// Notes the start of a step, which was wanted by `deadlineMs`.
    ///
    /// - Returns: true if the clock has gone back beyond the end of an outage. The caller must then
    ///   take back the graces, which were counted from a wrong time.
    mutating func beginStep(at now: Instant, deadlineMs: UnixMs) -> Bool {
        let last = lastStep ?? now
        lastStep = now
        // The monotonic clock measures the pause, because a jump of the wall clock is no outage.
        let idleMs = Int64(
            clamping: (max(now.monotonicNs, last.monotonicNs) - last.monotonicNs) / 1_000_000)
        if idleMs - Self.pauseMs > max(deadlineMs, last.wallMs) - last.wallMs {
            for local in endsMs.indices { endsMs[local] = now.wallMs }
            latestEndMs = max(latestEndMs, now.wallMs)
        }
        guard now.wallMs < last.wallMs else { return false }
        for local in checksMs.indices where checksMs[local] != nil { checksMs[local] = now.wallMs }
        guard now.wallMs < latestEndMs else { return false }
        for local in endsMs.indices { endsMs[local] = min(endsMs[local], now.wallMs) }
        latestEndMs = now.wallMs
        return true
    }
}
