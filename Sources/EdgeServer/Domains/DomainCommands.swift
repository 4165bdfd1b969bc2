import EdgeCore
import EdgeMachine
import EdgeWire
import Timers

/// The commands of all domains that run on the log.
package enum DomainCommands {
    package static let all = Domain.all().flatMap(\.commands)
    static let byName = NameTable(all.map { ($0.spec.name, $0) })
}
