import EdgeCluster
import EdgeTypes

/// Rejects values that the cluster cannot take, before Helm changes anything.
enum ValuesCheck {
    /// - Parameters:
    ///   - installed: the topology of the release's last values, or of 0.9.0's manifest.
    ///   - uninstalled: the nodes whose volumes `helm uninstall` has left. They cannot be emptied.
    static func problems(installed: Topology, wanted: Topology, uninstalled: [String] = [])
        -> [String]
    {
        func zones(_ topology: Topology) -> String {
            let all = Set(topology.regions.flatMap(\.nodes).map(\.zone))
            let named = all.filter { $0.wholeMatch(of: /pod-\d+/) == nil }
            return "[" + named.sorted().joined(separator: ", ") + "]"
        }
        let fixed: [(key: String, value: (Topology) -> String)] = [
            ("cluster", { $0.cluster }), ("shards", { "\($0.shards)" }), ("zones", zones),
            ("region", { $0.regions.map(\.name).joined(separator: ", ") }),
        ]
        var problems = fixed.filter { $0.value(installed) != $0.value(wanted) }.map {
            "`\($0.key)` cannot change from \($0.value(installed)) to \($0.value(wanted)); "
                + "set it back"
        }
        let names = wanted.regions.flatMap(\.nodes).map(\.name)
        let dropped = uninstalled.filter { !names.contains($0) }
        if problems.isEmpty, !dropped.isEmpty {
            problems.append(
                "the volumes of \(dropped.joined(separator: ", ")) still have shards; install with "
                    + "`nodes: \(installed.regions.flatMap(\.nodes).count)`, and shrink afterwards")
        }
        if installed.arbiter != wanted.arbiter {
            problems.append(
                "the chart supports only `arbiter: store`, and this cluster has another")
        }
        return problems
    }

    /// - Parameters:
    ///   - pinned: the value `protocol`.
    ///   - spoken: the protocol that the running cluster uses.
    ///   - changesImage: true if a pod has another image than the values.
    static func problem(
        pinned: Int?, spoken: Int, changesImage: Bool, newest: Int = Int(ProtocolVersion.newest)
    ) -> String? {
        if spoken > min(pinned ?? newest, newest) {
            return "the upgrade to protocol \(spoken) is finished, so only a backup leads back to "
                + "\(min(pinned ?? newest, newest)); keep the newer image, and remove `protocol`"
        }
        guard pinned == nil, spoken < newest, changesImage else { return nil }
        return "this image would move the cluster from protocol \(spoken) to \(newest) for good. "
            + "Set `protocol` to \(spoken) to keep the way back open, or to \(newest) to give it up"
    }
}
