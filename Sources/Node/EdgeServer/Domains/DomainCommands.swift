import EdgeCore
import EdgeMachine
import EdgeWire
import Timers
import Wallets

/// The commands of all domains that run on the log, and those of event groups.
package enum DomainCommands {
    private static let declared =
        Domain.all().flatMap(\.commands)
        + EventCommand.allCases.map { DeclaredCommand(inListener: $0.spec) }
    /// Those that clients may send.
    package static let all = declared.filter { !$0.spec.isInternal }
    static let byName = NameTable(all.map { ($0.spec.name, $0) })

    /// Any command, by the name in its spec.
    static func named(_ name: String) -> DeclaredCommand {
        guard let command = declared.first(where: { $0.spec.name == name }) else {
            preconditionFailure("no command is named \(name)")
        }
        return command
    }
}
