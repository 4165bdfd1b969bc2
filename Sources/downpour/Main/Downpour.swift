import ArgumentParser
import EdgeServer
import Market

/// The one executable: each subcommand is a file beside this one.
@main
struct Downpour: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "downpour",
        abstract: "An in-memory cluster for red packet rains, flash sales and live rooms.",
        version: NodeRunner.version,
        subcommands: [
            InitCommand.self, NodeCommand.self, ManualSettings.self, TokenCommand.self,
            HealthCommand.self,
        ] + PoolCommands.subcommands + DeclaredCommands.subcommands + [
            AuditCommand.self, StoreCommand.self,
            OutboxCommand.self,
            BackupCommand.self, RestoreCommand.self,
            MarketCommand.self,
            DemoCommand.self, LoadCommand.self, SimulateCommand.self,
            TopologyCommand.self, ClusterCommand.self, LossCommand.self, ClockCommand.self,
            LoadWorker.self,
            ManualCommands.self,
        ])
}

/// How a command ends, beyond success (0) and usage (64).
enum Exit {
    /// A check did not hold.
    static let failed = ExitCode(1)
    static let badInput = ExitCode(65)
    static let unreachable = ExitCode(69)
    static let tryLater = ExitCode(75)
    static let refused = ExitCode(77)
    static let configuration = ExitCode(78)
}
