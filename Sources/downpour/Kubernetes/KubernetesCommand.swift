import ArgumentParser
import CLIShared
import Foundation
import StrictYAML
import TopologyFiles

/// What the Helm chart in topology/deploy/chart runs, since the image has no shell.
package struct KubernetesCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "kubernetes", abstract: "The Jobs and helper containers of the Helm chart.",
        shouldDisplay: false,
        subcommands: [
            PrepareJob.self, ShrinkJob.self, ApplyJob.self, BackupJob.self, RestoreJob.self,
            CertifyCommand.self, ListsCommand.self,
        ])

    package init() {}
}

/// The topology that the chart mounts into each container.
struct TopologyOption: ParsableArguments {
    @Option(name: .customLong("topology"), help: "The topology file of the chart's values.")
    var path = "/etc/downpour/topology.yaml"

    func read() throws -> TopologyFile { try .read(StrictYAML.text(path: path), file: path) }
}

/// Ends a Job. Its message is what the operator finds in the Job's log.
struct JobFailure: Error, CustomStringConvertible {
    let description: String

    init(_ description: String) { self.description = description }
}

extension TopologyFile {
    var nodeNames: [String] { addresses.map(\.node) }

    /// The nodes' admin APIs, by their names in the headless Service.
    var adminAddresses: [String] { addresses.map { "\($0.host):\($0.admin)" } }
}
