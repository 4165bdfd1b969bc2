public import EdgeMachine
import EdgeMemory
public import EdgeTypes

/// The rate limits of one shard, by the generic cell rate algorithm (GCRA, ITU-T I.371).
///
/// A key holds one time: when its bucket will be full again. After that time it takes no memory.
/// Nothing is durable, so a failover or a move refills every bucket.
public struct RateMachine: ShardStateMachine, ~Copyable {
    private struct Bucket: NamedRow {
        var name: Text64
        /// By the monotonic clock.
        var fullAtNs: UInt64
        /// The time in which one request is refilled, at the rate of the last command.
        var intervalNs: UInt64

        var encodedBytes: Int { 0 }
        func write(to writer: inout FieldWriter) {}
    }

    /// The most keys of one core whose bucket is not full.
    static let keyLimit = 1_000_000
    private static let expiriesPerTick = 256

    private var buckets = NamedTable<Bucket>()
    private var expiries = TimingWheel()

    public init() {}

    public var status: MachineStatus {
        MachineStatus(items: buckets.count, monotonicMs: expiries.nextDeadlineMs)
    }

    public mutating func execute(_ command: Command, _ step: inout ShardStep) {
        switch RateCommand(rawValue: command.verb) {
        case .take: take(command, &step)
        case nil: preconditionFailure("the core has checked the verb")
        }
    }

    private mutating func take(_ command: Command, _ step: inout ShardStep) {
        let key: Text64
        do { key = try command.arguments.key() } catch {
            return step.fail(command.ticket, .badArgument, error.description)
        }
        let count = command.arguments.number("count") ?? 1
        let periodNs = (command.arguments.number("period") ?? 1) * 1_000_000
        let burst = command.arguments.number("burst") ?? count
        let cost = command.arguments.number("cost") ?? 1
        // Rounded up, so that the limit is never exceeded.
        let intervalNs = (periodNs + count - 1) / count
        guard cost <= burst else {
            return step.fail(
                command.ticket, .badArgument,
                "COST \(cost) could never be allowed; it must not exceed the burst of \(burst)")
        }
        guard burst <= (1 << 62) / intervalNs else {
            return step.fail(
                command.ticket, .badArgument,
                "BURST \(burst) would take over 100 years to refill; lower it, or raise the rate")
        }
        let capacityNs = burst * intervalNs
        let slot = buckets.find(key)
        let nowNs = step.monotonicNs
        var usedNs = max(slot.map { buckets[$0].fullAtNs } ?? 0, nowNs) - nowNs
        if let oldNs = slot.map({ buckets[$0].intervalNs }),
            oldNs != intervalNs || usedNs > capacityNs
        {
            // The requests that were counted stay counted, up to the burst, and refill at the new rate.
            let scaledNs = UInt128(usedNs) * UInt128(intervalNs) / UInt128(oldNs)
            usedNs = UInt64(min(scaledNs, UInt128(capacityNs)))
            remember(key, usedNs: usedNs, intervalNs: intervalNs, step)
        }
        let neededNs = usedNs + cost * intervalNs
        guard neededNs <= capacityNs else {
            let remaining = (capacityNs - usedNs) / intervalNs
            let retryMs = (neededNs - capacityNs + 999_999) / 1_000_000
            return reply("limited", remaining, retryMs, command, &step)
        }
        guard slot != nil || step.mayGrow else {
            return step.fail(
                command.ticket, .full,
                "this event loop tracks \(Self.keyLimit) rate keys, which is the limit; use fewer "
                    + "keys or shorter periods, or add nodes")
        }
        remember(key, usedNs: neededNs, intervalNs: intervalNs, step)
        reply("allowed", (capacityNs - neededNs) / intervalNs, 0, command, &step)
    }

    private mutating func remember(
        _ key: Text64, usedNs: UInt64, intervalNs: UInt64, _ step: ShardStep
    ) {
        let fullAtNs = step.monotonicNs + usedNs
        let slot = UInt32(
            buckets.put(Bucket(name: key, fullAtNs: fullAtNs, intervalNs: intervalNs)))
        expiries.remove(slot)
        if expiries.isEmpty { expiries.start(atMs: step.monotonicMs) }
        expiries.insert(slot, deadlineMs: Int64(fullAtNs / 1_000_000) + 1)
    }

    private func reply(
        _ outcome: String, _ remaining: UInt64, _ retryMs: UInt64, _ command: Command,
        _ step: inout ShardStep
    ) {
        step.reply(
            command.ticket, items: .text(outcome), .integer(Int64(remaining)),
            .integer(Int64(retryMs)))
    }

    public mutating func tick(_ step: inout ShardStep) {
        for _ in 0..<Self.expiriesPerTick {
            guard let slot = expiries.popExpired(nowMs: step.monotonicMs) else { return }
            buckets.remove(Int(slot))
        }
    }

    public mutating func roleChanged(to role: ShardRole, _ step: inout ShardStep) {
        self = RateMachine()
    }

    // It has no records and no snapshots.

    public mutating func apply(_ record: DomainRecord, _ step: inout ShardStep) -> Bool { false }
    public func beginSnapshot() -> (any SnapshotSection)? { nil }
    public mutating func load(_ reader: inout FieldReader) -> Bool { false }
}
