import EdgeReconciler
import EdgeTypes
import Foundation

/// The decisions that a process has seen, which it reports to an etcd that has lost them.
struct EtcdMemory {
    /// Nil until the process has used the arbiter.
    var identity: String?
    var generation: Int64?
    /// The last change that the process has read or made in that generation.
    var revision: Int64 = 0
    var nodes: [UInt16: ClusterNode] = [:]
    var target: PlacementTarget?
    private(set) var configurations: [ShardID: ShardConfiguration] = [:]

    mutating func remember(_ rows: [ShardConfiguration]) {
        for row in rows where configurations[row.shard]?.epoch ?? 0 < row.epoch {
            configurations[row.shard] = row
        }
    }

    /// True if a mirror that was just refreshed lacks changes that the process has seen.
    func isAhead(of mirror: EtcdMirror) -> Bool {
        guard let state = mirror.state, state.identity == identity, let generation else {
            return false
        }
        return (state.generation, mirror.head) < (generation, revision)
    }
}

/// A restored etcd decides nothing until an operator has accepted it, and every node has reported
/// the decisions that it knows.
extension EtcdSession {
    var isAccepted: Bool { foundName == mirror.state?.accepted }

    /// The name of the etcd that replies. It equals the accepted name only if that etcd may decide.
    var foundName: String {
        guard let state = mirror.state, state.phase == .active else { return clusterID + "-empty" }
        guard state.identity == memory.identity ?? state.identity else {
            return clusterID + "-replaced"
        }
        return state.isRestored ? clusterID + "-restored" : clusterID
    }

    func activeState() throws -> EtcdState {
        guard let state = mirror.state, state.phase == .active else {
            throw StoreError.arbiterMissing(address)
        }
        return state
    }

    /// Requires that the mirror is of the accepted etcd. After an acceptance, reports first.
    func check() throws {
        let state = try activeState()
        guard isAccepted else {
            throw StoreError.otherIdentity(accepted: state.accepted, found: "\(foundName) (etcd)")
        }
        if let known = memory.generation, known != state.generation {
            try report(to: state.generation)
            // The report has refreshed the mirror.
            guard isAccepted, mirror.state?.generation == state.generation else { throw Conflict() }
            memory.revision = 0
        }
        (memory.identity, memory.generation) = (state.identity, state.generation)
        // After a change of this process, the mirror is behind until its next refresh.
        guard mirror.head >= memory.revision else { return }
        memory.revision = mirror.head
        (memory.nodes, memory.target) = (mirror.nodes, mirror.target)
    }

    /// Requires that etcd may decide. Usually this needs no request, since `commit` verifies it.
    func checkDecides() throws {
        if !isAccepted || !mirror.awaited.isEmpty { try refresh() }
        try check()
        let awaited = mirror.awaited
        guard awaited.isEmpty else { throw StoreError.arbiterAwaits(awaited) }
    }

    /// Suspends decisions for all processes, including those that cannot notice the restore.
    func markRestored() throws {
        guard var state = mirror.state, !state.isRestored else { return }
        state.isRestored = true
        state.generation = max(state.generation, memory.generation ?? 0)
        let put = EtcdTransaction.Operation.put(EtcdKey.state, try EtcdRecords.json(state))
        _ = try send(EtcdTransaction(conditions: [mirror.unchanged(EtcdKey.state)], then: [put]))
        try refresh()
    }

    /// Makes `state` name the etcd that replies.
    func pin(_ state: inout EtcdState) throws {
        // The index is read before the revision, so the lead is never overestimated.
        let index = try raftIndex()
        let revision = try send(EtcdTransaction(then: [.get(EtcdKey.head)])).revision
        state.indexLead = index.map { $0 - revision }
        state.accepted = clusterID
    }

    func accept(without absent: [String]) throws -> ArbiterAcceptance {
        memory = EtcdMemory()
        try refresh()
        let before = try activeState()
        if let name = Set(absent).subtracting(mirror.nodes.values.map(\.name)).min() {
            throw StoreError.notForThis("--without \(name): the cluster has no node of that name")
        }
        var state = before
        try pin(&state)
        state.isRestored = false
        // A counter would repeat if the same snapshot were restored and accepted twice.
        state.generation = max(before.generation + 1, Int64(Date().timeIntervalSince1970 * 1_000))
        try commit([.put(EtcdKey.state, try EtcdRecords.json(state))])
        try refresh()
        try overwrite(Set(absent).map { (EtcdKey.report($0), "\(state.generation)") })
        try refresh()
        return ArbiterAcceptance(
            before: ArbiterIdentity(before), now: ArbiterIdentity(state), awaited: mirror.awaited)
    }

    /// Writes the configurations that have a greater epoch than etcd's, or replace a damaged one.
    func raise(_ rows: [ShardConfiguration]) throws {
        let later = rows.filter { row in
            guard let text = mirror.entries[EtcdKey.shard(row.shard)]?.value,
                let held = try? EtcdRecords.configuration(row.shard, text)
            else { return true }
            return held.epoch < row.epoch
        }
        try overwrite(later.map { (EtcdKey.shard($0.shard), EtcdRecords.text($0)) })
    }

    /// - Throws: `Conflict` if one of the keys is not as in the mirror.
    func overwrite(_ pairs: [(key: String, value: String)]) throws {
        let swaps = pairs.map {
            Swap(key: $0.key, expected: mirror.entries[$0.key]?.value, value: $0.value)
        }.filter { $0.expected != $0.value }
        guard try swap(swaps) == swaps.map(\.value) else { throw Conflict() }
    }

    /// Nodes come first, because the target and the configurations name them by number.
    private func report(to generation: Int64) throws {
        let nodes = memory.nodes.filter { mirror.nodes[$0.key] == nil || $0.value.name == own }
        try overwrite(
            nodes.sorted { $0.key < $1.key }.map {
                (EtcdKey.node(Int($0.key)), try EtcdRecords.text($0.value))
            })
        if let target = memory.target, target.version > mirror.target?.version ?? 0 {
            try commit(
                [.put(EtcdKey.target, try EtcdRecords.text(target, version: target.version))],
                if: [mirror.unchanged(EtcdKey.target)])
        }
        try raise(Array(memory.configurations.values))
        if let own { try commit([.put(EtcdKey.report(own), "\(generation)")]) }
        try refresh()
    }
}

extension ArbiterIdentity {
    init(_ state: EtcdState) { self.init(text: "\(state.identity) on \(state.accepted)") }
}
