import EdgeServer
import NIOCore
import NodeRuntime

/// The histograms of request durations. Each is the sum over the node's event loops.
extension MetricsText {
    static func addDurations(_ runner: NodeRunner, _ page: inout Page) async throws {
        var durations = CommandDurations()
        for loop in runner.loops { durations.add(try await loop.readDurations().get()) }
        let name = "downpour_command_duration_seconds"
        let help = "Time from a request's arrival to the release of its reply."
        let bounds = CommandDurations.boundsNs.map { Page.number(Double($0) / 1e9) } + ["+Inf"]
        for histogram in durations.histograms {
            let label = "command=\"\(histogram.command)\""
            var total: UInt64 = 0
            for (bound, count) in zip(bounds, histogram.counts) {
                total += count
                page.add(
                    name, "histogram", help, "\(label),le=\"\(bound)\"", Double(total),
                    suffix: "_bucket")
            }
            page.add(name, "histogram", help, label, histogram.sumNs / 1e9, suffix: "_sum")
            page.add(name, "histogram", help, label, Double(total), suffix: "_count")
        }
    }
}
