/// Sends one partner its entries in groups: while a group is in flight, the next one gathers.
///
/// Each message costs both nodes a write, a wake-up and a step, whatever it holds. A group waits for
/// the partner to acknowledge the one before, and for a running sync if its calls need the next one
/// anyway. It waits only behind other calls, so a lone call is never delayed, and never for another
/// partner.
struct EntryGroups: Sendable {
    /// A group of this size leaves at once.
    static let mostBytes = 16 << 10
    /// A group of this age leaves with the next step, since an acknowledgement may never come.
    static let mostWaitNs: UInt64 = 20_000_000
    /// Groups wait for a partner once it has acknowledged within this time. For one that is further
    /// away, the wait would cost callers more than the messages cost the nodes.
    static let nearNs: UInt64 = 500_000

    /// The last entry of a group.
    struct End: Sendable {
        var local = 0
        var sequence: UInt64 = 0
    }

    private var bytes: [UInt8] = []
    /// The last group that has left. Its storage is used again for the group after this one.
    private var sent: [UInt8] = []
    private var end = End()
    private var beganNs: UInt64 = 0
    private var hasCall = false
    /// The group waits until the lane is durable up to here.
    private var syncEnd: UInt64 = 0
    /// The oldest group that a call waits for, until the partner acknowledges it.
    private(set) var inFlight: (end: End, sentNs: UInt64)?
    private var isNear = false

    var isGathering: Bool { !bytes.isEmpty }

    /// - Parameter syncEnd: the end of the sync that earlier calls wait for; 0 if none does.
    mutating func append(
        _ entry: UnsafeRawBufferPointer, _ end: End, syncEnd: UInt64, nowNs: UInt64
    ) {
        if bytes.isEmpty { (beganNs, self.syncEnd) = (nowNs, syncEnd) }
        bytes.append(contentsOf: entry)
        self.end = end
    }

    /// Takes what a step's replies and messages wait for. They may depend on any gathered entry.
    mutating func note(_ waits: StepWaits) {
        precondition(isGathering)
        if waits.hasCall { hasCall = true }
        if waits.skipsDisk { syncEnd = 0 }
    }

    /// - Parameter held: the partner's position in the last shard of the group in flight; nil if no
    ///   commit of that shard waits for it.
    mutating func note(held: UInt64?, nowNs: UInt64) {
        guard let (end, sentNs) = inFlight else { return }
        let elapsedNs = nowNs - min(nowNs, sentNs)
        if let held, held < end.sequence, elapsedNs < Self.mostWaitNs { return }
        if held != nil, elapsedNs <= Self.nearNs { isNear = true }
        inFlight = nil
    }

    func awaitsSync(synced: UInt64) -> Bool { isGathering && synced < syncEnd }

    func mayLeave(synced: UInt64, nowNs: UInt64) -> Bool {
        if bytes.count >= Self.mostBytes || nowNs >= beganNs + Self.mostWaitNs { return true }
        return (inFlight == nil || !isNear) && !awaitsSync(synced: synced)
    }

    /// Ends the group that has gathered, and returns its entries.
    mutating func take(nowNs: UInt64) -> [UInt8] {
        precondition(isGathering)
        if hasCall, inFlight == nil { inFlight = (end, nowNs) }
        hasCall = false
        swap(&bytes, &sent)
        bytes.removeAll(keepingCapacity: true)
        return sent
    }
}
