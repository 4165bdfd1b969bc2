public import EdgeMachine
import EdgeMemory
public import EdgeTypes
import Quantities

/// The timers of one shard.
///
/// A firing is one record, which also moves the timer on to its next time. If the record is lost
/// with its primary, so is that move, and the next primary fires again. The store turns each committed
/// record into one event, so each firing is published exactly once.
public struct TimerMachine: ShardStateMachine, ~Copyable {
    /// The most timers of one core.
    static let timerLimit = 4_000_000
    /// How long a finished timer is kept.
    private static let keptMs: Int64 = 3_600_000
    /// A firing that was due this shortly before an outage ended is late, not missed. A planned move
    /// of the shard therefore skips nothing.
    private static let graceMs: Int64 = 1_000
    /// A shard with timers ticks every second. A gap of this length between two ticks was an outage:
    /// the process was paused, or the clock has jumped.
    private static let pauseMs: Int64 = 5_000
    private static let firingsPerTick = 64

    private let zones: any TimeZoneRules
    private var timers = NamedTable<TimerRow>()
    private var schedules = ScheduleCache()
    // Only on the primary.
    private var isPrimary = false
    private var wheel = TimingWheel()
    /// When each finished timer is removed.
    private var removals = TimingWheel()
    private var forgetting = Forgetting()
    /// Runs after the shard's time was set back.
    private var scan = TableScan()
    private var lastTickMs: UnixMs = 0
    /// Firings that were due before this time fell into an outage.
    private var missedBeforeMs: UnixMs = 0

    public init(zones: any TimeZoneRules) {
        self.zones = zones
    }

    public var status: MachineStatus {
        let nextSecondMs = wheel.isEmpty ? .max : (lastTickMs / 1_000 + 1) * 1_000
        let removalMs = forgetting.wakeupMs(dueMs: removals.nextDeadlineMs)
        return MachineStatus(
            items: timers.count, timeMs: min(wheel.nextDeadlineMs, nextSecondMs, removalMs),
            monotonicMs: min(forgetting.retryMs, scan.dueMs))
    }

    // MARK: Commands

    public mutating func execute(_ command: Command, _ step: inout ShardStep) {
        let name = command.arguments.name("name")
        switch TimerCommand(rawValue: command.verb) {
        case .set:
            do { try set(name, command, &step) } catch {
                step.fail(command.ticket, .badArgument, error.description)
            }
        case .cancel:
            let isPending = timers.find(name).map { !timers[$0].isFinished } ?? false
            if isPending { remove(name, &step) }
            step.reply(command.ticket, .integer(isPending ? 1 : 0))
        case .info: step.reply(command.ticket, Self.info(timers.find(name).map { timers[$0] }))
        case .list: step.reply(command.ticket, timers.names(command.page) { !$0.isFinished })
        case nil: preconditionFailure("the core has checked the verb")
        }
    }

    private mutating func set(
        _ name: Text64, _ command: Command, _ step: inout ShardStep
    ) throws(ArgumentError) {
        let definition = try TimerDefinition(
            command.arguments, nowMs: step.timeMs, zones: zones, schedules: &schedules)
        let known = timers.find(name).map { timers[$0] }
        let request = TimerRequest(command.arguments)
        let isRetry = request != nil && request?.key == known?.request?.key
        guard !isRetry || request == known?.request else {
            return step.fail(
                command.ticket, .mismatch,
                "timer '\(name)' was set with this request id and other values; use a new one")
        }
        if var known, isRetry || known.definition == definition {
            if request != nil, !isRetry {
                known.request = request
                commit(.set, known, &step)
            }
            let nextMs: Value =
                definition.schedule == nil
                ? .integer(known.definition.atMs) : known.isFinished ? .null : .integer(known.dueMs)
            return step.reply(command.ticket, items: nextMs)
        }
        var dueMs = definition.atMs
        if let schedule = definition.schedule {
            if let problem = schedule.ambiguity { throw ArgumentError(problem) }
            guard let nextMs = schedule.next(afterMs: step.timeMs, zones) else {
                throw ArgumentError(
                    "CRON \(QuantityError.quoted(schedule.cron)) never fires from now on; check "
                        + "its day, month and year")
            }
            guard command.arguments["zone"] != nil || !schedule.dependsOnZone else {
                throw ArgumentError(
                    "CRON \(QuantityError.quoted(schedule.cron)) depends on the time zone; add "
                        + "one, such as ZONE Asia/Shanghai or ZONE UTC")
            }
            dueMs = nextMs
        }
        guard known != nil || step.mayGrow else {
            return step.fail(
                command.ticket, .full,
                "timer '\(name)' was not set: the journal is full, or this event loop holds "
                    + "\(Self.timerLimit) timers; free some space or cancel some timers")
        }
        let timer = TimerRow(name: name, dueMs: dueMs, definition: definition, request: request)
        // A time that has passed fires now, and does not count as missed.
        if dueMs <= step.timeMs { fire(timer, &step) } else { commit(.set, timer, &step) }
        step.reply(command.ticket, items: .integer(dueMs))
    }

    private static func info(_ timer: TimerRow?) -> Value {
        func text(_ text: String?) -> Value { text.map(Value.text) ?? .null }
        let schedule = timer?.definition.schedule
        return .map([
            .init("next", timer.flatMap { $0.isFinished ? nil : .integer($0.dueMs) } ?? .null),
            .init("last", timer.flatMap { $0.fired == 0 ? nil : .integer($0.lastMs) } ?? .null),
            .init("fired", .integer(timer?.fired ?? 0)), .init("cron", text(schedule?.cron)),
            .init("zone", text(schedule?.zone)), .init("data", text(timer?.dataText)),
        ])
    }

    // MARK: Firing

    public mutating func tick(_ step: inout ShardStep) {
        if step.timeMs - lastTickMs > Self.pauseMs { missedBeforeMs = step.timeMs - Self.graceMs }
        missedBeforeMs = min(missedBeforeMs, step.timeMs - Self.graceMs)
        lastTickMs = step.timeMs
        for slot in scan.take(from: timers, atMost: Self.firingsPerTick, step) {
            pullBack(slot, &step)
        }
        removeFinished(&step)
        for _ in 0..<Self.firingsPerTick {
            guard let slot = wheel.nextExpired(nowMs: step.timeMs) else { return }
            let timer = timers[Int(slot)]
            if timer.dueMs < missedBeforeMs, timer.definition.skipsMissed {
                commit(.set, advanced(timer, step), &step)
            } else {
                fire(timer, &step)
            }
        }
    }

    private mutating func removeFinished(_ step: inout ShardStep) {
        guard forgetting.begin(dueMs: removals.nextDeadlineMs, retentionMs: Self.keptMs, step)
        else { return }
        for _ in 0..<Self.firingsPerTick {
            guard let slot = removals.nextExpired(nowMs: step.timeMs) else { return }
            remove(timers[Int(slot)].name, &step)
        }
    }

    private mutating func fire(_ timer: TimerRow, _ step: inout ShardStep) {
        var next = timer
        next.noteFiring(zones)
        next.lastMs = timer.dueMs
        next.fired += 1
        commit(.fired, advanced(next, step), &step)
    }

    public mutating func timeWasSetBack(_ step: inout ShardStep) { scan.start() }

    /// Brings back the next time of a cron timer, and the removal of a finished one. A time that
    /// `AT` gave stays.
    private mutating func pullBack(_ slot: Int, _ step: inout ShardStep) {
        var timer = timers[slot]
        let nextMs = timer.nextMs(afterMs: step.timeMs, zones)
        if let nextMs, timer.isFinished || nextMs < timer.dueMs {
            (timer.isFinished, timer.dueMs) = (false, nextMs)
        } else if timer.isFinished, timer.dueMs > step.timeMs + Self.keptMs {
            timer.dueMs = step.timeMs + Self.keptMs
        } else {
            return
        }
        commit(.set, timer, &step)
    }

    /// The timer with its next time that did not fall into an outage.
    private func advanced(_ timer: TimerRow, _ step: ShardStep) -> TimerRow {
        var timer = timer
        let afterMs = max(timer.dueMs, missedBeforeMs - 1)
        let nextMs = timer.nextMs(afterMs: afterMs, zones)
        timer.isFinished = nextMs == nil
        timer.dueMs = nextMs ?? step.timeMs + Self.keptMs
        return timer
    }

    public mutating func roleChanged(to role: ShardRole, _ step: inout ShardStep) {
        wheel = TimingWheel()
        removals = TimingWheel()
        (forgetting, scan, isPrimary) = (Forgetting(), TableScan(), false)
        guard case .primary = role else { return }
        isPrimary = true
        missedBeforeMs = step.timeMs - Self.graceMs
        for slot in timers.slots { watch(slot, step) }
    }

    private mutating func watch(_ slot: Int, _ step: ShardStep) {
        removals.remove(UInt32(slot))
        if timers[slot].isFinished {
            wheel.remove(UInt32(slot))
            if removals.isEmpty { removals.start(atMs: step.timeMs) }
            return removals.insert(UInt32(slot), deadlineMs: timers[slot].dueMs)
        }
        if wheel.isEmpty {
            wheel.start(atMs: step.timeMs)
            lastTickMs = step.timeMs
        }
        wheel.remove(UInt32(slot))
        wheel.insert(UInt32(slot), deadlineMs: timers[slot].dueMs)
    }

    // MARK: Records and snapshots

    private mutating func commit(_ type: TimerRecord, _ timer: TimerRow, _ step: inout ShardStep) {
        commit(type.rawValue, &step) { timer.write(to: &$0) }
    }

    private mutating func remove(_ name: Text64, _ step: inout ShardStep) {
        commit(TimerRecord.removed.rawValue, &step) { $0.put(name) }
    }

    public mutating func apply(_ record: DomainRecord, _ step: inout ShardStep) -> Bool {
        var reader = FieldReader(record.bytes)
        switch TimerRecord(rawValue: record.type) {
        case .set, .fired:
            guard let timer = TimerRow(reading: &reader, &schedules), reader.isComplete else {
                return false
            }
            let slot = timers.put(timer)
            if isPrimary { watch(slot, step) }
        case .removed:
            guard let slot = timers.find(reader.text()), reader.isComplete else { return false }
            wheel.remove(UInt32(slot))
            removals.remove(UInt32(slot))
            timers.remove(slot)
        case nil: return false
        }
        return true
    }

    public func beginSnapshot() -> (any SnapshotSection)? {
        timers.count == 0 ? nil : timers.beginSnapshot()
    }

    public mutating func load(_ reader: inout FieldReader) -> Bool {
        while reader.hasMore {
            guard let timer = TimerRow(reading: &reader, &schedules) else { return false }
            timers.put(timer)
        }
        return true
    }
}
