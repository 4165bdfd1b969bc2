import EdgeCluster
import EdgeTypes

/// A process's copy of the arbiter's keys, as of one revision of etcd.
struct EtcdMirror {
    private(set) var entries: [String: EtcdEntry] = [:]
    private(set) var state: EtcdState?
    private(set) var nodes: [UInt16: ClusterNode] = [:]
    private(set) var target: PlacementTarget?

    /// The revision of the last change.
    var head: Int64 { entries[EtcdKey.head]?.revision ?? 0 }

    var position: ArbiterPosition {
        ArbiterPosition(generation: state?.generation ?? 0, revision: head)
    }

    /// The nodes that have not reported since the last acceptance.
    var unreported: Set<UInt16> {
        guard let state, state.generation > 0 else { return [] }
        return Set(nodes.filter { !hasReported($0.value.name) }.keys)
    }

    /// Without damaged configurations, so that a report replaces them. Complexity: O(keys).
    func record() throws -> ArbiterRecord {
        let rows = entries.compactMap { key, entry in
            EtcdKey.shard(in: key).flatMap { try? EtcdRecords.configuration($0, entry.value) }
        }
        return ArbiterRecord(
            nodes: try nodes.inOrder(), target: target, configurations: rows,
            forgotten: try facts().forgotten)
    }

    func content() throws -> ArbiterContent { ArbiterContent(try record(), unreported: unreported) }

    func target(after version: Int64) -> PlacementTarget? {
        target.flatMap { $0.version > version ? $0 : nil }
    }

    func facts() throws -> ClusterFacts {
        try ArbiterText.facts(entries[EtcdKey.facts]?.value ?? "")
    }

    private func hasReported(_ name: String) -> Bool {
        Int64(entries[EtcdKey.report(name)]?.value ?? "0") == state?.generation
    }

    /// The condition that etcd has not written the key since.
    func unchanged(_ key: String) -> EtcdTransaction.Condition {
        .written(key, at: entries[key]?.revision ?? 0)
    }

    /// After an error `head` has not moved, so the same keys are read again.
    mutating func take(_ changed: [String: EtcdEntry]) throws {
        if let entry = changed[EtcdKey.state] { state = try EtcdRecords.state(entry.value) }
        if let entry = changed[EtcdKey.target] { target = try EtcdRecords.target(entry.value) }
        for (key, entry) in changed {
            guard let number = EtcdKey.node(in: key), number < Limits.nodes else { continue }
            nodes[number] = try EtcdRecords.node(entry.value)
        }
        entries.merge(changed) { $1 }
    }

    /// - Complexity: O(1) without news, otherwise O(keys).
    func news(after revision: Int64) throws -> ArbiterNews {
        var news = ArbiterNews(configurations: [], revision: UInt64(clamping: head))
        guard revision < head else { return news }
        news.facts = try facts()
        for (key, entry) in entries where entry.revision > revision {
            if let shard = EtcdKey.shard(in: key) {
                news.configurations.append(try EtcdRecords.configuration(shard, entry.value))
            } else if let number = EtcdKey.node(in: key) {
                news.nodes[number] = nodes[number]
            }
        }
        news.configurations.sort { $0.shard < $1.shard }
        return news
    }
}
