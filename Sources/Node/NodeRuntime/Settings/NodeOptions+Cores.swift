import EdgeServer
import Logging

extension NodeOptions {
    /// Warns if the node's shards were placed for another number of event loops than it runs.
    func warnOfUnplannedCores(_ log: Logger) {
        guard let planned = cluster?.plannedCores, planned != cores else { return }
        log.warning(
            """
            the number of event loops differs from `cores` in the topology file, so their load \
            may be uneven; make --cores, the node's CPUs and the file agree
            """,
            metadata: [
                "loops": "\(cores)", "planned": "\(planned)", "cpus": "\(ControlGroup.cores)",
            ])
    }
}
