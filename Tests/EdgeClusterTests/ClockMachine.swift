import EdgeCluster
import EdgeTypes

/// A machine that runs a `NodeClock`, and knows the true time.
struct ClockMachine {
    static let minute: Int64 = 60_000
    static let hour = 60 * minute
    static let year = 365 * 24 * hour
    static let firstMs: UnixMs = 1_800_000_000_000

    private(set) var trueMs = firstMs
    private(set) var monotonicNs: UInt64 = 7_000_000_000
    /// The wall clock minus the true time.
    var wallErrorMs: Int64
    /// The same for each witness that replies.
    var witnesses: [Int64]
    var clock: NodeClock
    /// The content of the clock file.
    var saved: ClockMemory?
    /// The time of the last entry; the machine stamps one whenever it runs.
    private(set) var logMs: UnixMs

    /// Starts a node, which has not asked its witnesses yet.
    init(wall: Int64 = 0, witnesses: [Int64] = [], logMs: UnixMs = 0, saved: ClockMemory? = nil) {
        wallErrorMs = wall
        self.witnesses = witnesses
        self.logMs = logMs
        clock = NodeClock(
            raw: Instant(wallMs: Self.firstMs + wall, monotonicNs: 7_000_000_000),
            newestLogMs: logMs, memory: saved, expectedWitnesses: witnesses.count)
        self.saved = clock.takeMemory()
    }

    /// A node whose time two witnesses have confirmed for a while; `witnesses` remain.
    static func confirmed(leaving witnesses: [Int64]) -> ClockMachine {
        var machine = ClockMachine(witnesses: [0, 0])
        machine.run(1_000)
        machine.witnesses = witnesses
        machine.run(6_000)
        _ = machine.clock.takeEvents()
        return machine
    }

    var raw: Instant { Instant(wallMs: trueMs + wallErrorMs, monotonicNs: monotonicNs) }
    /// The node's time minus the true time.
    var errorMs: Int64 { clock.timeMs(atNs: monotonicNs) - trueMs }
    var problem: ClockStatus.Problem? { clock.status.problem }
    /// The time of the log's shard minus the true time.
    var shardErrorMs: Int64 { logMs - trueMs }

    /// Lets time pass without a call to the clock.
    mutating func pass(_ ms: Int64, monotonicMs: Int64? = nil) {
        trueMs += ms
        monotonicNs += UInt64(monotonicMs ?? ms) * 1_000_000
    }

    mutating func run(_ ms: Int64, everyMs: Int64 = 500) {
        for _ in 0..<ms / everyMs {
            pass(everyMs)
            observe()
            for (index, errorMs) in witnesses.enumerated() { ask("w\(index)", errorMs: errorMs) }
            if let memory = clock.takeMemory() { saved = memory }
            let nowMs = clock.timeMs(atNs: monotonicNs)
            if clock.mayLead { logMs = max(nowMs, min(logMs, clock.verdict.floorMs)) }
        }
    }

    mutating func observe() {
        let raw = raw
        clock.observe(raw)
    }

    mutating func ask(_ name: String, errorMs: Int64, outMs: Int64 = 0, backMs: Int64 = 0) {
        let sentNs = monotonicNs
        pass(outMs)
        let wallMs = trueMs + errorMs
        pass(backMs)
        let raw = raw
        clock.record(
            ClockSample(witness: name, wallMs: wallMs, sentNs: sentNs, receivedNs: raw.monotonicNs),
            raw: raw)
    }

    /// Steps the wall clock, and runs for a second.
    mutating func step(to errorMs: Int64) {
        wallErrorMs = errorMs
        run(1_000)
    }

    mutating func accept() -> ClockAcceptance {
        let raw = raw
        return clock.accept(raw)
    }

    /// Kills the node and reboots the machine. The node has not asked its witnesses yet.
    mutating func restart(wall: Int64, downMs: Int64 = 5_000) {
        trueMs += downMs
        (wallErrorMs, monotonicNs) = (wall, 3_000_000_000)
        clock = NodeClock(
            raw: raw, newestLogMs: logMs, memory: saved, expectedWitnesses: witnesses.count)
        saved = clock.takeMemory()
    }
}
