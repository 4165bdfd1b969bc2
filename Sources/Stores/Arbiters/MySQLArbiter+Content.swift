import EdgeCluster
import EdgeStores
import EdgeTypes

/// The arbiter's tables as of one moment, for the rules of `ArbiterContent`.
struct MySQLArbiterSnapshot {
    let state: ArbiterState
    let content: ArbiterContent
    let facts: ClusterFacts
    /// Nil until the first node has registered.
    let cluster: (name: String, shards: Int)?

    /// The write that turns these tables into `next`.
    ///
    /// - Parameter own: the number of the node that writes. Its row is written even if it is the same.
    func write(_ next: ArbiterContent, own: UInt16?) throws -> MySQLArbiterWrite {
        let (old, new) = (content.record, next.record)
        let ownRow = Set(own.map { [$0] } ?? [])
        let nodes = ownRow.union(next.nodes(since: content))
        let (target, rows) = (new.target(since: old), new.configurations(since: old))
        var write = MySQLArbiterWrite(after: state)
        write.require(nodeCount: old.nodes.count)
        write.require(targetVersion: old.target?.version ?? 0)
        // Nodes that write only their own rows disturb neither each other nor a failover.
        if nodes != ownRow || target != nil || !rows.isEmpty || new.forgotten != old.forgotten {
            write.require("revision = ?", [.integer(state.revision)])
        }
        write.put(nodes: nodes.sorted(), of: next)
        if let target { try write.put(target, version: target.version) }
        write.put(rows, replaces: true)
        if new.forgotten != old.forgotten {
            var facts = facts
            facts.forgotten = new.forgotten
            write.put(facts)
        }
        return write
    }
}

extension MySQLArbiter.Session {
    /// Reads the tables of whichever server replies, in one round trip.
    ///
    /// - Parameter reads: queues further queries.
    func snapshot(
        withConfigurations: Bool = true, reads: () throws -> Void = {}
    ) throws -> MySQLArbiterSnapshot {
        var (record, nodes) = (ArbiterRecord(), [UInt16: ClusterNode]())
        var (unreported, text) = (Set<UInt16>(), "")
        var cluster: (name: String, shards: Int)?
        let state = try readState {
            try reads()
            try Self.queueNodes(after: -1, engine) { nodes[$0] = $1 }
            try Self.queueTarget(after: 0, engine) { record.target = $0 }
            try Self.queueFacts(engine) { text += $0 }
            if withConfigurations { try queueAllConfigurations { record.remember([$0]) } }
            try engine.queueRead(Self.unreportedNodes, []) {
                unreported.insert(UInt16(clamping: $0.integer(0)))
            }
            try engine.queueRead("SELECT name, shards FROM arbiter_cluster WHERE id = 1", []) {
                cluster = ($0.text(0), Int($0.integer(1)))
            }
        }
        let facts = try ArbiterText.facts(text)
        record.nodes = try nodes.inOrder()
        record.forgotten = facts.forgotten
        return MySQLArbiterSnapshot(
            state: state, content: ArbiterContent(record, unreported: unreported), facts: facts,
            cluster: cluster)
    }

    /// Reads the tables of the accepted server. After an acceptance, it reports first.
    mutating func currentSnapshot(withConfigurations: Bool = true) throws -> MySQLArbiterSnapshot {
        while true {
            let held = try snapshot(withConfigurations: withConfigurations)
            if try admit(held.state) { return held }
        }
    }

    /// Applies a rule to the tables, and writes what it has changed.
    mutating func update(
        _ held: MySQLArbiterSnapshot, _ rule: (inout ArbiterContent) throws -> Void
    ) throws {
        var next = held.content
        try rule(&next)
        guard next != held.content else { return }
        try commit(held.write(next, own: memory.own.flatMap { next.record.number(of: $0.name) }))
    }
}
