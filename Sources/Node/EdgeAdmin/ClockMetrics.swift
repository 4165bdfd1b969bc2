import EdgeCluster
import EdgeTypes
import NodeRuntime

/// The node's time, as metrics.
extension MetricsText {
    static func addClock(_ report: ClockReport, _ page: inout Page) {
        let status = report.status
        page.add(
            "downpour_clock_offset_seconds", "gauge", "The wall clock minus the node's time.", "",
            Double(status.offsetMs) / 1_000)
        for problem in ClockStatus.Problem.allCases {
            page.add(
                "downpour_clock_problem", "gauge", "1 while the node's clock has this problem.",
                "problem=\"\(problem.rawValue)\"", status.problem == problem ? 1 : 0)
        }
        page.add(
            "downpour_clock_confirmed", "gauge",
            "1 while a majority of the clocks agrees with the node's time.", "",
            status.isConfirmed ? 1 : 0)
        for witness in status.witnesses {
            page.add(
                "downpour_clock_witness_offset_seconds", "gauge",
                "A witness's wall clock minus the node's time.", "witness=\"\(witness.name)\"",
                Double(witness.offsetMs) / 1_000)
        }
        page.add(
            "downpour_clock_shards_ahead", "gauge",
            "Served shards whose time is over 2 s ahead of the node's.", "",
            Double(report.shards.aheadCount))
        page.add(
            "downpour_clock_shards_set_back_total", "counter",
            "Times that a shard's time was set back.", "", Double(report.shards.setBackCount))
    }
}
