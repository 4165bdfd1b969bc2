import ArgumentParser
import CLIShared
import CLIStore
import Rollout

/// `downpour install`, which a folder's script `install` calls.
package struct InstallCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "install",
        abstract: "Make the machines match the folder of `downpour init --hosts`, over SSH.",
        usage: """
            FOLDER/install [--dry-run] [--yes]
            FOLDER/install rotate [WHAT]
            FOLDER/install restore BACKUP
            """,
        discussion: """
            It prints a plan, asks, and acts. It starts new nodes, applies the topology, renews the \
            balancers' lists, stops emptied nodes, and restarts changed ones, one at a time and \
            while the cluster is healthy. A changed secret needs no restart. Once the machines \
            have a new package, one run upgrades them, and a second closes the way back. It \
            deletes no data, and goes on where it was if you run it again.

            rotate replaces \(Rotation.allCases.map(\.rawValue).joined(separator: ", ")). The \
            first is the default, and stands for the next four. restore fills empty machines and \
            an empty database, and runs `downpour recover`.

            These forms take a single step, ask nothing, and restart no node:

            nodes [USER]                        copy all nodes' files, and start them
            NODE=USER@HOST...                   the same for some nodes
            nginx=USER@HOST [CERTIFICATE KEY]   copy nginx's files, and reload it
            certificates [HOST...]              issue certificates in the folder

            Exit code 0: the machines match; 1: the plan was only shown, or a step is left to \
            you; 69: a machine does not reply; 75: a wait has lasted too long.
            """)

    @Argument(help: "The folder.", completion: .directory) var folder: String
    @Argument(help: "One of the forms above.") var form: [String] = []
    @Flag(help: "Only print the plan.") var dryRun = false
    @Flag(help: "Ask nothing.") var yes = false
    @Option(help: "Seconds to wait without progress: 1 to 86400.") var timeout = 600

    package init() {}

    package func validate() throws {
        guard (1...86_400).contains(timeout) else {
            throw ValidationError("--timeout: expected 1 to 86400, got \(timeout)")
        }
    }

    package func run() async throws {
        try await BackupFailure.reporting("install") {
            guard let job = try job() else {
                guard !dryRun else { throw ValidationError("this form has no --dry-run") }
                return try SingleSteps(Folder(folder)).take(form)
            }
            try await Installation(self, job).run()
        }
    }

    /// Nil for a form that takes a single step.
    private func job() throws -> Installation.Job? {
        switch (form.first, form.count) {
        case (nil, _): return .match
        case ("rotate", 1): return .rotate(.secrets)
        case ("rotate", _):
            guard form.count == 2, let rotation = Rotation(rawValue: form[1]) else {
                let names = Rotation.allCases.map(\.rawValue).joined(separator: ", ")
                throw ValidationError("rotate takes one of \(names)")
            }
            return .rotate(rotation)
        case ("restore", 2): return .restore(backup: form[1])
        case ("restore", _): throw ValidationError("restore takes the backup's directory")
        default: return nil
        }
    }
}

/// Prints why the command ends, and returns the exit code to throw.
func stop(_ reason: String, _ code: ExitCode) -> ExitCode {
    Console.note("install: " + reason)
    return code
}
