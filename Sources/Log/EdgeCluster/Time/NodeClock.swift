public import EdgeTypes

/// Decides a node's time: its monotonic clock plus an offset. README.md has the rules.
///
/// The caller passes in the raw clocks several times a second (`observe`), and asks each witness
/// for its wall clock every `queryIntervalMs` (`record`). After either, and after `accept`, it
/// gives the cores `verdict` if that has changed, no later than the new time. It also persists
/// `takeMemory()` and logs `takeEvents()`.
///
/// The monotonic clock should go on while the machine is suspended. If it stands still, the pause
/// looks like a step of every wall clock, and is treated as one.
public struct NodeClock: Sendable {
    /// How often each witness is to be asked.
    public static let queryIntervalMs: Int64 = 500
    /// A slower reply is ignored. A sample is therefore wrong by at most half of this.
    public static let longestRoundTripMs: Int64 = 1_000
    /// A witness that has been silent for this long no longer counts.
    public static let sampleLifeMs: Int64 = 5_000
    /// Further witnesses are ignored.
    public static let witnessLimit = 16
    /// The longest time for which a starting node waits for its witnesses.
    public static let startWaitMs: Int64 = 2_000
    /// The wait if no witness has replied, and the clock can do little harm: it is less than
    /// `smallStepMs` past the node's last time, or the node is new.
    public static let shortStartWaitMs: Int64 = 250
    /// Without witnesses, a step forwards of up to this size is followed at once.
    public static let smallStepMs: Int64 = 60_000
    /// Without witnesses, a larger step forwards is followed after this time.
    public static let stepWaitMs: Int64 = 10 * 60_000
    /// After running for this long, an unconfirmed time is trusted at the next start or jump.
    public static let settleMs: Int64 = 24 * 3_600_000
    /// How often the memory is persisted while nothing happens.
    public static let saveIntervalMs: Int64 = 5 * 60_000
    /// 2020-01-01. An earlier wall clock has been reset.
    public static let resetBeforeMs: UnixMs = 1_577_836_800_000
    /// The end of the year 9999. Later times are clamped to it, so that no sum overflows.
    public static let latestMs: UnixMs = 253_402_300_799_999

    /// The node's time minus its monotonic clock in whole milliseconds.
    public internal(set) var baseMs: Int64
    public internal(set) var source = ClockStatus.Source.wallClock
    /// False while a starting node waits for its witnesses. Until then it must not lead a shard,
    /// or decide anything else by its time. Once true, it stays true.
    public private(set) var mayLead: Bool
    /// The limits that the cores must observe when they use the node's time.
    public private(set) var verdict = TimeVerdict()

    var nowNs: UInt64
    var wallBaseMs: Int64
    var witnesses = ClockWitnesses()
    /// When the wall clock last stepped by more than the tolerance; nil if it has not.
    var wallSteppedNs: UInt64?
    /// True if witnesses contradicted the wall clock, and it has not stepped since.
    var isWallRefuted = false
    var isConfirmed = false
    var wasEverConfirmed = false
    /// True from `accept` until the node's time next jumps.
    var isAccepted = false
    var unconfirmedSinceNs: UInt64?
    /// The base of the latest time that the node has gone back from; nil if there is none.
    var abandonedBaseMs: Int64?
    /// `ClockMemory.earliestMs` as it was at `anchorNs`.
    var anchorMs: UnixMs
    var anchorNs: UInt64
    var floorMs: UnixMs
    var isFloorConfirmed: Bool
    /// The monotonic time, possibly negative, from which `ClockMemory.steadyMs` counts.
    var steadySinceMs: Int64
    /// The last time that the node knew before it started; 0 if there is none.
    let lastKnownMs: UnixMs
    var isSaveDue = true

    let startedNs: UInt64
    private var savedNs: UInt64
    private var awaitedWitnesses: Int
    private var hasWitnesses: Bool
    private var reported: ClockStatus.Problem?
    private var events: [ClockEvent] = []

    /// Starts a node's time. Persist `takeMemory()` before anything is stamped with it.
    ///
    /// - Parameters:
    ///   - raw: the machine's wall clock and monotonic clock.
    ///   - newestLogMs: the latest time of any shard that the node has recovered; 0 if none.
    ///   - memory: what was last persisted; nil if that is missing or damaged.
    ///   - expectedWitnesses: how many witnesses the node is going to ask.
    public init(raw: Instant, newestLogMs: UnixMs, memory: ClockMemory?, expectedWitnesses: Int) {
        let monotonicMs = Int64(raw.monotonicNs / 1_000_000)
        let (wallMs, logMs) = (Self.bounded(raw.wallMs), Self.bounded(newestLogMs))
        // Without a memory, a log that is ahead may be spoiled or the clock may be behind. The node
        // then uses the clock, and its shards keep their times.
        let known =
            memory
            ?? ClockMemory(
                lastMs: logMs, earliestMs: min(logMs, max(wallMs, Self.resetBeforeMs)),
                floorMs: logMs)
        (nowNs, startedNs, savedNs) = (raw.monotonicNs, raw.monotonicNs, raw.monotonicNs)
        wallBaseMs = wallMs - monotonicMs
        lastKnownMs = max(Self.bounded(known.lastMs), logMs)
        anchorMs = max(Self.bounded(known.earliestMs), min(lastKnownMs, Self.resetBeforeMs))
        anchorNs = raw.monotonicNs
        floorMs = Self.bounded(known.floorMs)
        isFloorConfirmed = known.isFloorConfirmed
        steadySinceMs = monotonicMs - Self.bounded(known.steadyMs)
        unconfirmedSinceNs = raw.monotonicNs
        awaitedWitnesses = expectedWitnesses
        hasWitnesses = expectedWitnesses > 0
        mayLead = expectedWitnesses <= 0
        if known.steadyMs >= Self.settleMs { anchorMs = max(anchorMs, Self.bounded(known.lastMs)) }
        if wallMs - lastKnownMs > Self.stepWaitMs { steadySinceMs = monotonicMs }
        if wallMs < anchorMs - TimeVerdict.toleranceMs {
            baseMs = max(lastKnownMs, anchorMs) - monotonicMs
            source = .log
        } else {
            baseMs = wallBaseMs
            if lastKnownMs > wallMs { abandonedBaseMs = lastKnownMs - monotonicMs }
            // A new node has no past; the first time that it trusts is the earliest possible one.
            anchorMs = max(anchorMs, min(wallMs, Self.resetBeforeMs))
        }
        publish()
    }

    // MARK: Reading

    /// The node's time at a reading of the monotonic clock.
    public func timeMs(atNs monotonicNs: UInt64) -> UnixMs {
        Int64(monotonicNs / 1_000_000) + baseMs
    }

    /// The wall clock minus the node's time: 0 while the node follows its wall clock.
    public var offsetMs: Int64 { wallBaseMs - baseMs }

    /// The state as of the last call that passed in the time.
    public var status: ClockStatus {
        let listed = witnesses.all.map { witness in
            ClockStatus.Witness(
                name: witness.name, offsetMs: witness.baseMs - baseMs,
                roundTripMs: witness.roundTripMs, ageMs: elapsedMs(since: witness.sentNs),
                agrees: Self.agree(witness.baseMs, baseMs))
        }
        return ClockStatus(
            timeMs: nowMs, wallMs: nowMs + offsetMs, source: source, problem: problem,
            isConfirmed: isConfirmed, witnesses: listed, pendingStep: pendingStep,
            logAheadMs: logAheadMs)
    }

    /// The state to persist now, for instance at a stop.
    public var memory: ClockMemory {
        ClockMemory(
            lastMs: nowMs, earliestMs: earliestMs, floorMs: floorMs,
            isFloorConfirmed: isFloorConfirmed, steadyMs: monotonicMs - steadySinceMs)
    }

    // MARK: Inputs

    /// Takes a reading of the machine's own clocks.
    public mutating func observe(_ raw: Instant) {
        read(raw)
        decide()
        publish()
    }

    /// Takes a witness's reply, with a reading of the machine's own clocks after its arrival.
    public mutating func record(_ sample: ClockSample, raw: Instant) {
        if sample.receivedNs <= raw.monotonicNs { witnesses.record(sample) }
        if !witnesses.all.isEmpty { hasWitnesses = true }
        observe(raw)
    }

    /// Updates the number of witnesses that can reply, once the caller knows better than at the
    /// start. A starting node does not wait for peers that are down.
    public mutating func expect(witnesses count: Int) {
        awaitedWitnesses = count
        publish()
    }

    /// Takes an operator's statement that the wall clock is right: the node follows a pending step,
    /// and lets its shards go back to its time. Deletions still wait, because even a correct step
    /// makes request ids look old while their retries may still arrive.
    ///
    /// A majority still overrules the wall clock, as it would again with the next sample.
    @discardableResult
    public mutating func accept(_ raw: Instant) -> ClockAcceptance {
        let beforeMs = baseMs
        read(raw)
        decide()
        let majority = witnesses.majority(wallBaseMs: wallBaseMs)
        let isContradicted = majority.map { !Self.agree($0, wallBaseMs) } ?? false
        if !isContradicted { followWallClock() }
        let waitingSinceNs = unconfirmedSinceNs
        trustCurrentTime()
        unconfirmedSinceNs = waitingSinceNs
        (floorMs, isFloorConfirmed) = (0, false)
        (isAccepted, wasEverConfirmed, isSaveDue) = (true, true, true)
        publish()
        return isContradicted
            ? .contradicted(offsetMs: offsetMs) : .accepted(stepMs: baseMs - beforeMs)
    }

    // MARK: Outputs

    /// The memory if it should be persisted now: after a start, a jump or `accept`, and otherwise
    /// every `saveIntervalMs`.
    public mutating func takeMemory() -> ClockMemory? {
        guard isSaveDue || elapsedMs(since: savedNs) >= Self.saveIntervalMs else { return nil }
        (isSaveDue, savedNs) = (false, nowNs)
        return memory
    }

    /// The events since the last call; at most the latest 16.
    public mutating func takeEvents() -> [ClockEvent] {
        defer { events = [] }
        return events
    }

    // MARK: Internals

    static func agree(_ oneMs: Int64, _ otherMs: Int64) -> Bool {
        abs(oneMs - otherMs) <= TimeVerdict.toleranceMs
    }

    private static func bounded(_ ms: Int64) -> Int64 { max(0, min(ms, latestMs)) }

    var monotonicMs: Int64 { Int64(nowNs / 1_000_000) }
    var nowMs: UnixMs { monotonicMs + baseMs }

    /// The monotonic clock may run fast too, so a thousandth of the elapsed time is not counted.
    var earliestMs: UnixMs {
        let ranMs = elapsedMs(since: anchorNs)
        return anchorMs + ranMs - ranMs / 1_000
    }

    func elapsedMs(since ns: UInt64) -> Int64 { ns < nowNs ? Int64((nowNs - ns) / 1_000_000) : 0 }

    mutating func emit(_ event: ClockEvent) {
        if events.count == 16 { events.removeFirst() }
        events.append(event)
    }

    private mutating func read(_ raw: Instant) {
        nowNs = max(nowNs, raw.monotonicNs)
        let readBaseMs = Self.bounded(raw.wallMs) - Int64(raw.monotonicNs / 1_000_000)
        if !Self.agree(readBaseMs, wallBaseMs) { (wallSteppedNs, isWallRefuted) = (nowNs, false) }
        wallBaseMs = readBaseMs
        witnesses.expire(nowNs: nowNs)
    }

    private var isUnjudged: Bool { source != .wallClock && !isWallRefuted }

    private var pendingStep: ClockStatus.PendingStep? {
        guard isUnjudged else { return nil }
        let waitedMs = elapsedMs(since: wallSteppedNs ?? nowNs)
        return .init(
            stepMs: offsetMs, followsInMs: offsetMs > 0 ? max(0, Self.stepWaitMs - waitedMs) : nil)
    }

    private var logAheadMs: Int64 {
        let aheadMs = max(floorMs - nowMs, isUnjudged ? -offsetMs : 0)
        return aheadMs > TimeVerdict.toleranceMs ? aheadMs : 0
    }

    private var problem: ClockStatus.Problem? {
        if isWallRefuted { return .wrongClock }
        if logAheadMs > 0 { return .logAhead }
        if source != .wallClock { return .pendingStep }
        return isConfirmed || witnesses.all.isEmpty ? nil : .disagreement
    }

    /// Derives `mayLead`, the verdict and the events from the state.
    private mutating func publish() {
        let isHarmless = lastKnownMs == 0 || (0...Self.smallStepMs).contains(nowMs - lastKnownMs)
        let waitMs = isHarmless && witnesses.all.isEmpty ? Self.shortStartWaitMs : Self.startWaitMs
        if isConfirmed || witnesses.all.count >= awaitedWitnesses
            || elapsedMs(since: startedNs) >= waitMs
        {
            mayLead = true
        }
        // A node that has witnesses may be given shards with times that it has never seen, so it
        // sets no shard back without confirmation.
        let maySetBack = isConfirmed || isAccepted || !hasWitnesses
        let wantedMs = maySetBack ? max(floorMs, earliestMs) : .max
        // All floors in the past have the same effect, so the cores need not get each new one.
        let isSame = max(wantedMs, verdict.floorMs) <= nowMs && wantedMs - verdict.floorMs < 60_000
        if !isSame || wantedMs < verdict.floorMs { verdict.floorMs = wantedMs }
        verdict.unconfirmedSinceNs = unconfirmedSinceNs
        guard mayLead, !isStepBackedByOldSample, problem != reported else { return }
        reported = problem
        emit(reported.map { .becameWrong($0, offsetMs: offsetMs) } ?? .becameRight)
    }
}
