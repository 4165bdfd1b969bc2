import CLIShared
import EdgeTypes
import Glibc

extension LoadCommand {
    /// Ends the command while a node of the previous release may run, which would make the run's events.
    func requireSilence(of control: LoadDriver) throws {
        guard !feedConsumers else { return }
        // A cluster that has just started may not know its protocol yet.
        for _ in 0..<10 {
            let lines = try control.require(["INFO cluster"])[0].text.split(
                whereSeparator: \.isNewline)
            let line = lines.first { $0.hasPrefix("downpour_protocol:") }
            guard let spoken = line.flatMap({ UInt16($0.drop { !$0.isNumber }) }) else { break }
            if spoken >= ProtocolVersion.silentLoadTests { return }
            usleep(200_000)
        }
        Console.note(
            "downpour load: until the cluster's upgrade is finished, its consumers would get this run's "
                + "orders and wins as real events; finish the upgrade, or add --feed-consumers")
        throw Exit.refused
    }
}
