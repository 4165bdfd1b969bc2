import EdgeMachine
import EdgeMemory
import EdgeTypes

/// The request ids of a SKU's refills and withdrawals, each with the value that recognises its retry.
///
/// The first `Limits.operatorRequestsPerPool` are kept for good, and later ones for at least a day.
/// Only journaled stamps change it, so all replicas forget the same ids.
struct CorrectionLog: Sendable {
    static let retentionMs: Int64 = 86_400_000

    private typealias Recent = (hash: UInt64, timeMs: UnixMs)

    private var values: [UInt64: Int64] = [:]
    private var first: [UInt64] = []
    /// Oldest first, with times that never fall. Those before `head` are forgotten.
    private var recent: [Recent] = []
    private var head = 0

    init() {}

    var isEmpty: Bool { values.isEmpty }
    var count: Int { values.count }
    /// The ids that count towards `Limits.correctionsPerDay`.
    var recentCount: Int { recent.count - head }
    /// The places that its tables have allocated.
    var capacity: Int { values.capacity + first.capacity + recent.capacity }

    subscript(hash: UInt64) -> Int64? { values[hash] }

    /// True if a new id with this stamp fits.
    func hasRoom(_ stamp: CorrectionStamp) -> Bool {
        recentCount < Limits.correctionsPerDay || isForgotten(recent[head], by: stamp)
    }

    private func isForgotten(_ item: Recent, by stamp: CorrectionStamp) -> Bool {
        stamp.forgets && stamp.timeMs - item.timeMs > Self.retentionMs
    }

    /// Adds an id, or replaces its value. Amortised O(1).
    mutating func put(_ hash: UInt64, value: Int64, _ stamp: CorrectionStamp) {
        precondition(hash != 0)
        guard values.updateValue(value, forKey: hash) == nil else { return }
        guard first.count == Limits.operatorRequestsPerPool else { return first.append(hash) }
        // A time from a clock that was ahead would keep its id, and all later ones, for too long.
        var place = recent.count
        while place > head, recent[place - 1].timeMs > stamp.timeMs {
            place -= 1
            recent[place].timeMs = stamp.timeMs
        }
        while head < recent.count, isForgotten(recent[head], by: stamp) {
            values[recent[head].hash] = nil
            head += 1
        }
        if head > recent.count / 16 {
            recent.removeFirst(head)
            head = 0
        }
        recent.append((hash, stamp.timeMs))
        precondition(values.count == first.count + recentCount)
    }

    /// The newest ids with their values, oldest first.
    func newest(_ most: Int) -> [Treasury.OperatorRequest] {
        let hashes = first + recent[head...].suffix(most).map(\.hash)
        return hashes.suffix(most).map { .init(hash: $0, value: values[$0] ?? 0) }
    }

    // MARK: Snapshots

    func write(into sink: inout ByteSink) {
        sink.append(integer: UInt32(count))
        for hash in first {
            sink.append(integer: hash)
            sink.append(integer: values[hash] ?? 0)
        }
        for item in recent[head...] {
            sink.append(integer: item.hash)
            sink.append(integer: values[item.hash] ?? 0)
            sink.append(integer: item.timeMs)
        }
    }

    init(reading reader: inout SnapshotReader) throws(SnapshotReader.Truncated) {
        let kept = Limits.operatorRequestsPerPool
        for place in 0..<(try reader.count(limit: kept + Limits.correctionsPerDay, itemBytes: 16)) {
            let hash: UInt64 = try reader.integer()
            let value: Int64 = try reader.integer()
            let timeMs: UnixMs = place < kept ? 0 : try reader.integer()
            guard hash != 0, values[hash] == nil, timeMs >= 0 else {
                throw SnapshotReader.Truncated()
            }
            put(hash, value: value, CorrectionStamp(timeMs: timeMs, forgets: false))
        }
    }
}

extension CorrectionStamp {
    /// The stamp for a refill or a withdrawal in the current step.
    init(_ log: borrowing ShardLog) {
        let isTrusted = log.time.mayForget(
            retentionMs: CorrectionLog.retentionMs, monotonicNs: log.now.monotonicNs)
        self.init(timeMs: max(0, log.now.wallMs), forgets: isTrusted)
    }
}
