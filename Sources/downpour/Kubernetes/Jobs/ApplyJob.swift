import ArgumentParser

/// The hook after each install, upgrade and rollback.
struct ApplyJob: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "apply",
        abstract: "Apply the topology, and replace the pods that are out of date, one at a time.")

    @Option(help: "The release's name.") var release: String
    @Flag(help: "The nodes start from a backup.") var recover = false
    @OptionGroup var topology: TopologyOption

    func run() async throws {
        try await PodRollout(release, topology).run(isEarly: false, recovers: recover)
    }
}
