/// The latency of each of the demo's users, by the time at which the user came.
struct LatencyTimeline {
    private struct Sample {
        let sentMs: UInt32
        let latencyUs: UInt32
        var repliedMs: UInt32 { sentMs + latencyUs / 1_000 }
    }

    private var samples: [Sample] = []
    /// When the node was killed, and when the last user who had to try again got a reply.
    var crashMs: UInt32?
    private var recoveredMs: UInt32 = 0

    static let columns = 64

    init(users: Int) { samples.reserveCapacity(users) }

    mutating func add(sentMs: UInt32, latencyUs: UInt64, wasRetried: Bool) {
        let sample = Sample(sentMs: sentMs, latencyUs: UInt32(clamping: latencyUs))
        samples.append(sample)
        if wasRetried { recoveredMs = max(recoveredMs, sample.repliedMs) }
    }

    /// Nil if no user had to try again after the crash.
    var failoverMs: ClosedRange<UInt32>? {
        crashMs.flatMap { $0 < recoveredMs ? $0...recoveredMs : nil }
    }

    /// The percentiles of the users who came and left outside the failover.
    func steadyLatencyUs(_ percentiles: [Double]) -> [UInt32] {
        let failover = failoverMs
        let sorted = samples.filter { failover?.overlaps($0.sentMs...$0.repliedMs) != true }
            .map(\.latencyUs).sorted()
        return percentiles.map { Self.percentile($0, of: sorted) }
    }

    /// For equal parts of the time in which all but the last 0.1 % came: its start in milliseconds,
    /// its users, and their p50 and p99 in microseconds.
    var intervals: [[UInt32]] {
        let endMs = Self.percentile(99.9, of: samples.map(\.sentMs).sorted())
        let widthMs = endMs / UInt32(Self.columns) + 1
        var parts = [[UInt32]](repeating: [], count: Self.columns)
        for sample in samples where sample.sentMs <= endMs {
            parts[Int(sample.sentMs / widthMs)].append(sample.latencyUs)
        }
        return parts.enumerated().map { index, latencies in
            let sorted = latencies.sorted()
            return [UInt32(index) * widthMs, UInt32(sorted.count)]
                + [50, 99].map { Self.percentile($0, of: sorted) }
        }
    }

    private static func percentile(_ percent: Double, of sorted: [UInt32]) -> UInt32 {
        guard !sorted.isEmpty else { return 0 }
        return sorted[min(sorted.count - 1, Int(Double(sorted.count) * percent / 100))]
    }
}
