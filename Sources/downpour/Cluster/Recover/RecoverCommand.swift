import ArgumentParser
import CLIShared
import EdgeAdmin
import Foundation

/// `downpour recover`.
package struct RecoverCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "recover",
        abstract: "Serve all users again after a disk, node, region or database was lost.",
        discussion: """
            It reads all nodes, prints a plan, and asks what no program can know: whether disks or a \
            database server are gone for good, and whether units without money behind them may be \
            sold again. It then rebuilds shards from the store, repairs the wallets' books, reopens \
            or closes pools, and ends with the audit. It is safe to interrupt, and to run again. A \
            MySQL store must be named by DOWNPOUR_STORE_URL.

            Exit code 0: done, or nothing to do; 1: the plan was only shown, a step is left to you, \
            or the audit has found a difference; 69 or 75: run it again.
            """)

    @Flag(help: "Only print the plan.") var dryRun = false
    @Option(
        help: ArgumentHelp(
            """
            Nodes or regions whose disks are gone for good, with commas; and `database` for the \
            previous database server.
            """, valueName: "names"))
    var gone: String?
    @Flag(help: "Put units on sale that a lost shard may have sold already.") var sellAgain = false
    @Option(
        help: "For a data directory that is a copy: whether it lacks what its original did later.")
    var copy: CopyAnswer?
    @Flag(help: "Ask nothing. Only what --gone names is given up.") var yes = false
    @Option(
        help: ArgumentHelp(
            "Accept the loss of this stopped node's data directory, for its next start.",
            valueName: "dir"))
    var data: String?
    @Option(help: "Seconds to wait for each step: 1 to 86400.") var timeout = 600
    @OptionGroup var options: AdminOptions

    package init() {}

    var goneNames: [String] {
        (gone ?? "").split { ListOptions.commas.contains($0) }.map {
            $0.trimmingCharacters(in: .whitespaces)
        }
    }

    package func validate() throws {
        guard (1...86_400).contains(timeout) else {
            throw ValidationError("--timeout: expected 1 to 86400, got \(timeout)")
        }
        if gone != nil, goneNames.isEmpty {
            throw ValidationError("--gone: name at least one node or region")
        }
        if data != nil, gone != nil || sellAgain || copy != nil {
            throw ValidationError(
                "--data takes none of --gone, --sell-again and --copy; give them once the node runs"
            )
        }
    }

    package func run() async throws {
        let session = RecoverySession(self)
        try await session.reporting {
            if let data { return try OfflineRecovery(session, directory: data).run() }
            try await ClusterRecovery(session).run()
        }
    }
}
