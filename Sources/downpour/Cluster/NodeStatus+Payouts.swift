import CLIShared
import EdgeAdmin

extension NodeStatus {
    /// What providers reject. A line that not all nodes report names those that do.
    static func rejectionLines(_ nodes: [NodeStatus]) -> [String] {
        Set(nodes.flatMap { $0.providerRejections ?? [] }).sorted().map { line in
            let names = nodes.filter { $0.providerRejections?.contains(line) == true }.map(\.name)
            return names.count == nodes.count
                ? line : "\(line) (seen only by \(names.joined(separator: ", ")))"
        }
    }

    /// One line for each account whose payouts wait. The slowest node decides when they are done.
    static func payoutLines(_ nodes: [NodeStatus]) -> [String] {
        let accounts = Dictionary(grouping: nodes.flatMap { $0.payouts ?? [] }, by: \.provider)
        return accounts.sorted { $0.key < $1.key }.map { provider, parts in
            let count = parts.reduce(0) { $0 + $1.waiting }
            let sum = Figures.yuan(parts.reduce(0) { $0 + $1.fen })
            let minutes = (parts.compactMap(\.doneInMs).max() ?? 0) / 60_000 + 1
            let time = minutes < 60 ? "\(minutes) min" : "\(minutes / 60) h \(minutes % 60) min"
            let outlook =
                parts.contains { $0.doneInMs == nil }
                ? "paused: see `downpour payment cases` and `downpour wallet frozen`"
                : "sent in about \(time)"
            return "payouts that wait for \(provider): \(count), \(sum) in all; \(outlook)"
        }
    }
}
