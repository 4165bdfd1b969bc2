import CLIShared
import Foundation

/// How many grabs and reservations the nodes got from clients, and how many of them they forwarded.
package struct DemoLocality: Sendable {
    private(set) var requests: Int64 = 0
    private(set) var forwarded: Int64 = 0

    private static let forwardedSeries = "downpour_grabs_forwarded_total"
    /// These count on the node that the client sent the request to.
    private static let requestSeries = ["rain.grab", "stock.reserve"].map {
        "downpour_command_duration_seconds_count{command=\"\($0)\"}"
    }

    /// Returns nil if a page lacks the counters, as that of a single node does.
    package static func sum(ofMetrics pages: [String]) -> DemoLocality? {
        var sum = DemoLocality()
        for page in pages {
            guard let forwarded = value(of: forwardedSeries, in: page) else { return nil }
            sum.forwarded += forwarded
            for series in requestSeries { sum.requests += value(of: series, in: page) ?? 0 }
        }
        return sum
    }

    private static func value(of series: String, in page: String) -> Int64? {
        guard let name = page.range(of: "\n\(series) ", options: .literal) else { return nil }
        return Double(page[name.upperBound...].prefix { $0 != "\n" }).flatMap { Int64(exactly: $0) }
    }

    /// The increase since an earlier reading; nil without that reading, or without any request.
    package func since(_ earlier: DemoLocality?) -> DemoLocality? {
        guard let earlier, requests > earlier.requests else { return nil }
        var increase = self
        increase.requests -= earlier.requests
        increase.forwarded -= earlier.forwarded
        return increase
    }

    /// A request in flight counts as forwarded before it counts as a request.
    private var share: Double { Double(max(0, requests - forwarded)) / Double(requests) }

    package var document: [String: Any] {
        ["requests": requests, "forwarded": forwarded, "share": share]
    }

    package var line: String {
        String(format: "  local grabs: %.1f %%", (share * 1_000).rounded(.down) / 10)
            + " of the \(Figures.grouped(requests)) before the crash were not forwarded"
    }
}
