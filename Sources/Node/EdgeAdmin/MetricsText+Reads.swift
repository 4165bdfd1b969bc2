import EdgeMachine
import EdgeServer
import NIOCore
import NodeRuntime

extension MetricsText {
    static func addReads(_ runner: NodeRunner, _ text: inout Page) async throws {
        for (core, loop) in runner.loops.enumerated() {
            for (kind, counts) in try await loop.readSharing().get() {
                let labels = "core=\"\(core)\",read=\"\(kind)\""
                text.add(
                    "downpour_reads_started_total", "counter",
                    "Reads that equal requests can share.", labels, Double(counts.started))
                text.add(
                    "downpour_reads_shared_total", "counter",
                    "Requests that shared the read of another.", labels, Double(counts.shared))
                text.add(
                    "downpour_reads_waiting", "gauge", "Requests that wait for a shared read.",
                    labels, Double(counts.waiting))
            }
        }
    }
}
