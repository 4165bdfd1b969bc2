import ArgumentParser
import CLIShared
import Foundation

/// The chart's CronJob.
struct BackupJob: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup", abstract: "Write a backup, verify it, and delete the oldest ones.")

    @Argument(help: "The volume.") var directory: String
    @Option(help: "How many verified backups stay.") var keep = 7
    @Flag(help: "As for `downpour backup`.") var movedExports = false
    @OptionGroup var topology: TopologyOption

    func validate() throws {
        guard keep > 0 else { throw ValidationError("--keep: expected at least 1, got \(keep)") }
    }

    func run() async throws {
        // A backup that has failed stays for a look until the next one begins.
        try remove(BackupShelf(directory: directory).unverified)
        let name = BackupShelf.name(at: .now)
        let draft = directory + "/" + name + BackupShelf.unverifiedSuffix
        let admin = try topology.read().adminAddresses.joined(separator: ",")
        try await OwnCommand.run(
            ["backup", "create", draft, "--admin=" + admin]
                + (movedExports ? ["--moved-exports"] : []))
        try await OwnCommand.run(["backup", "verify", draft])
        try FileManager.default.moveItem(atPath: draft, toPath: directory + "/" + name)
        // The new name must be on disk before an older backup goes.
        let folder = open(directory, O_RDONLY | O_CLOEXEC)
        fsync(folder)
        close(folder)
        try remove(BackupShelf(directory: directory).outdated(keeping: keep, newest: name))
        let kept = try BackupShelf(directory: directory).verified
        Console.say("verified \(name); the volume has \(kept.joined(separator: ", "))")
    }

    private func remove(_ names: [String]) throws {
        for name in names { try FileManager.default.removeItem(atPath: directory + "/" + name) }
    }
}
