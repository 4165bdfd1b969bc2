import ArgumentParser
import CLICluster
import CLIDeclared
import CLIDemo
import CLIInit
import CLIInstall
import CLIKubernetes
import CLILoad
import CLISettings
import CLIShared
import CLISimulate
import CLIStore
import CLITopology
import COpenSSL
import ChildNodes
import EdgeTypes
import Market
import Supervision

/// The one executable: the subcommands are in the modules beside this one.
@main
struct Downpour: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "downpour",
        abstract:
            "An edge cluster for red packet rains, flash sales and live rooms, with a shop on top.",
        version: Program.version,
        groupedSubcommands: [
            CommandGroup(
                name: "Starter",
                subcommands: [
                    DemoCommand.self, InitCommand.self, NodeCommand.self, MarketCommand.self,
                    InstallCommand.self, TokenCommand.self, AccountCommand.self,
                ]),
            CommandGroup(
                name: "Application",
                subcommands: PoolCommands.subcommands + DeclaredCommands.subcommands),
            CommandGroup(
                name: "Data",
                subcommands: [
                    AuditCommand.self, ReconcileCommand.self, LedgerCommand.self, StoreCommand.self,
                    OutboxCommand.self,
                    BackupCommand.self,
                    RestoreCommand.self,
                ]),
            CommandGroup(
                name: "Cluster",
                subcommands: [
                    HealthCommand.self, ClusterCommand.self, TopologyCommand.self,
                    RecoverCommand.self,
                    ClockCommand.self,
                ]),
            CommandGroup(
                name: "Testing",
                subcommands: [
                    LoadCommand.self, SimulateCommand.self, LoadWorker.self, ManualSettings.self,
                    ManualCommands.self, Declarations.self, KubernetesCommand.self,
                ]),
        ])

    static func main() async {
        FirstProcess.endOnSignals()
        if CommandLine.arguments.dropFirst().first == "node" { AllocatorTuning.node.apply() }
        ParentWatch.start()
        // A start that fails exits while event loops still run, so OpenSSL must not free itself then.
        OPENSSL_init_crypto(UInt64(OPENSSL_INIT_NO_ATEXIT), nil)
        LineEnds.warnAboutEnvironment()
        let words: [String]
        do { words = try ListOptions.merged(Array(CommandLine.arguments.dropFirst())) } catch {
            exit(withError: error)
        }
        if let suggestion = Spelling.suggestion(for: words, under: self) {
            exit(withError: ValidationError(suggestion))
        }
        await main(words)
    }
}
