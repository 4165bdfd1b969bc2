import CLIShared
import Foundation

/// Draws `LatencyTimeline.intervals` for a terminal, on a logarithmic scale.
struct LatencyPlot {
    let intervals: [[Int]]
    let failoverMs: [Int]

    /// The lowest latency of each row, from the top.
    private static let rows: [(label: String, us: Int)] = [
        ("3 s", 3_000_000), ("1 s", 1_000_000), ("300 ms", 300_000), ("100 ms", 100_000),
        ("30 ms", 30_000), ("10 ms", 10_000), ("3 ms", 3_000), ("1 ms", 1_000), ("0", 1),
    ]
    private static let margin = 9

    var lines: [String] {
        guard intervals.count > 1, intervals.allSatisfy({ $0.count == 4 }) else { return [] }
        let highestUs = max(10_000, intervals.map { $0[3] }.max() ?? 0)
        var lines = ["", "Latency over time: █ the median, ░ up to p99"]
        for row in Self.rows where row.us <= highestUs {
            let bars = intervals.map { $0[2] >= row.us ? "█" : $0[3] >= row.us ? "░" : " " }
            lines.append(Figures.left(row.label, Self.margin - 1) + " │" + bars.joined())
        }
        let indent = String(repeating: " ", count: Self.margin)
        lines.append(indent + "└" + String(repeating: "─", count: intervals.count))
        let times = stride(from: 0, to: intervals.count, by: 16).map {
            Figures.pad(String(format: "%.1f s", Double(intervals[$0][0]) / 1_000), 16)
        }
        lines.append(indent + " " + times.joined())
        if failoverMs.count == 2 {
            let column = min(failoverMs[0] / max(1, intervals[1][0]), intervals.count - 1)
            let seconds = Double(failoverMs[1] - failoverMs[0]) / 1_000
            lines.append(
                indent + String(repeating: " ", count: column + 1)
                    + String(format: "↑ kill -9; all served again after %.1f s", seconds))
        }
        return lines.map { String($0.reversed().drop { $0 == " " }.reversed()) }
    }
}
