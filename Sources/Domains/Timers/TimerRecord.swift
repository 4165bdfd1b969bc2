import EdgeMachine
import EdgeTypes

/// The types of the timers' records. A number is never reused.
///
/// A record holds the whole timer with its next time. So backups, restarts and the store need no time
/// zone rules, and cannot disagree with the primary about them.
enum TimerRecord: UInt8 {
    /// A `TimerRow`: the timer was set, skipped firings that it had missed, or follows a time
    /// that was set back.
    case set = 1
    /// A `TimerRow` after a firing, which was scheduled for its `lastMs`.
    case fired = 2
    /// A name.
    case removed = 3

    static let domain = DomainID(rawValue: 2)
}

/// A timer.
struct TimerRow: NamedRow {
    var name: Text64
    /// True if it will not fire again. It is kept for a while, so that a retried `TIMER.SET` does not
    /// make it fire twice.
    var isFinished = false
    /// The time of its next firing, or at which a finished timer is removed.
    var dueMs: UnixMs
    /// The time for which its last firing was scheduled; 0 if it has not fired.
    var lastMs: UnixMs = 0
    var fired: Int64 = 0
    var definition: TimerDefinition
    /// Empty in records from before protocol 17.
    var runs = FiredRuns()
    /// The request that set it.
    var request: TimerRequest?

    private static let finishedFlag: UInt8 = 1
    private static let runsFlag: UInt8 = 2
    private static let requestFlag: UInt8 = 4

    /// Before protocol 17 a timer kept only its last firing. The times of the ten minutes
    /// before that count as fired too, so that a small set-back repeats none of them.
    private var knownRuns: FiredRuns {
        guard runs.isEmpty, fired > 0 else { return runs }
        return FiredRuns((lastMs - (fired > 1 ? 600_000 : 0))...lastMs)
    }

    /// The first time of its schedule after `afterMs` for which it has not fired.
    func nextMs(afterMs: UnixMs, _ zones: any TimeZoneRules) -> UnixMs? {
        var afterMs = afterMs
        let runs = knownRuns
        while let nextMs = definition.schedule?.next(afterMs: afterMs, zones) {
            let run = runs.run(containing: nextMs)
            guard run != nil || nextMs == lastMs else { return nextMs }
            afterMs = run?.upperBound ?? nextMs
        }
        return nil
    }

    /// Adds the firing for `dueMs` to `runs`, before `lastMs` moves on.
    mutating func noteFiring(_ zones: any TimeZoneRules) {
        guard let schedule = definition.schedule else { return }
        runs = knownRuns
        let isNext = fired > 0 && schedule.next(afterMs: lastMs, zones) == dueMs
        runs.add(dueMs, following: isNext ? lastMs : nil)
    }

    var encodedBytes: Int {
        let schedule = definition.schedule.map { $0.cron.utf8.count + $0.zone.utf8.count } ?? 0
        let fixed = request == nil ? 41 : 57
        return fixed + Int(name.count) + schedule + definition.data.count + runs.encodedBytes
    }

    func write(to writer: inout FieldWriter) {
        writer.put(name)
        let flags = (isFinished ? Self.finishedFlag : 0) | (runs.isEmpty ? 0 : Self.runsFlag)
        writer.put(byte: request == nil ? flags : flags | Self.requestFlag)
        writer.put(flag: definition.skipsMissed)
        writer.put(dueMs)
        writer.put(lastMs)
        writer.put(fired)
        writer.put(definition.atMs)
        writer.put(blob: definition.schedule.map { Array($0.cron.utf8) } ?? [])
        writer.put(blob: definition.schedule.map { Array($0.zone.utf8) } ?? [])
        writer.put(blob: definition.data)
        runs.write(to: &writer)
        guard let request else { return }
        writer.put(bits: request.key)
        writer.put(bits: request.values)
    }
}

extension TimerRow {
    /// Nil if the fields are malformed.
    init?(reading reader: inout FieldReader, _ schedules: inout ScheduleCache) {
        let times = 0...(2 * EntryHeader.latestMs)
        self.init(name: reader.text(), dueMs: 0, definition: TimerDefinition())
        let flags = reader.byte()
        isFinished = flags & Self.finishedFlag != 0
        definition.skipsMissed = reader.flag()
        dueMs = reader.integer(in: times)
        lastMs = reader.integer(in: times)
        fired = reader.integer()
        definition.atMs = reader.integer(in: times)
        let (cron, zone) = (reader.blob(), reader.blob())
        definition.data = reader.blob()
        if flags & Self.runsFlag != 0 { runs = FiredRuns(reading: &reader) }
        if flags & Self.requestFlag != 0 {
            request = TimerRequest(key: reader.bits(), values: reader.bits())
        }
        guard reader.isIntact, zone.count <= Text64.capacity,
            definition.data.count <= TimerDefinition.dataLimit
        else { return nil }
        if cron.isEmpty { return }
        definition.schedule = try? schedules.schedule(
            String(decoding: cron, as: UTF8.self), zone: String(decoding: zone, as: UTF8.self))
        if definition.schedule == nil { return nil }
    }

    var dataText: String? {
        definition.data.isEmpty ? nil : String(decoding: definition.data, as: UTF8.self)
    }
}
