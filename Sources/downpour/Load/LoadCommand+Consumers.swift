import ArgumentParser
import CLIShared
import Glibc

extension LoadCommand {
    /// The nodes' replies to `INFO consumers`.
    private struct Consumers {
        /// The largest value of each key.
        private var values: [Substring: Int] = [:]

        init(asking control: LoadDriver, nodes: Int) {
            for case let reply? in control.send(Array(repeating: "INFO consumers", count: nodes)) {
                for line in reply.text.split(whereSeparator: \.isNewline) {
                    let parts = line.split(separator: ":")
                    guard parts.count == 2, let value = Int(parts[1]) else { continue }
                    values.merge([parts[0]: value], uniquingKeysWith: max)
                }
            }
        }

        /// Negative if no node can read the store.
        var groups: Int { values["consumer_groups"] ?? 0 }
        var sinks: Int { values["event_sinks"] ?? 0 }
    }

    /// Ends the command if other services would take the run's events for real ones. With
    /// `--feed-consumers`, it only warns.
    func checkConsumers(_ control: LoadDriver, nodes: Int) throws {
        var found = Consumers(asking: control, nodes: nodes)
        // A new cluster may still be creating its tables.
        for _ in 0..<10 where found.groups < 0 && !feedConsumers {
            sleep(1)
            found = Consumers(asking: control, nodes: nodes)
        }
        guard found.groups != 0 || found.sinks > 0 else { return }
        let groups = found.groups < 0 ? "unknown, as the store cannot be read" : "\(found.groups)"
        let risk =
            "the cluster's consumers get this run's orders, payments and wins as real events "
            + "(consumer groups: \(groups); sinks, with Redis: \(found.sinks))"
        guard feedConsumers else {
            Console.note("downpour load: \(risk). Use a test cluster, or add --feed-consumers")
            throw Exit.refused
        }
        Console.note("downpour load: warning: \(risk)")
    }
}
