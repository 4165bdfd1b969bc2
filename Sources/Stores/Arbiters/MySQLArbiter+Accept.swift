import EdgeCluster
public import EdgeReconciler
import EdgeStores
import EdgeTypes

/// Another server in the place of the one before.
///
/// The operator checks first: that the old server answers nobody any more, also later; that the new
/// one is the most recent copy there is; that every node that lives can reach it. What the copy
/// lacks, nodes that have read it bring back: each tells what it knows before anything else is
/// changed, and nothing is until all have, or were named as absent. A decision that only lost
/// processes knew is lost: the shards it was about stay with whoever the copy names.
extension MySQLArbiter {
    public func accept(without absent: [String]) throws(StoreError) -> ArbiterAcceptance {
        try use { session in try session.accept(without: absent) }
    }

    /// Who answers, whether or not it was accepted.
    public func standing() throws(StoreError) -> ArbiterStanding {
        try use { session in
            try session.engine.transaction(.snapshot) {
                let state = try session.state("")
                return ArbiterStanding(
                    accepted: state.accepted, found: state.found, place: state.place,
                    revision: state.revision, awaited: try session.content(state).content.awaited)
            }
        }
    }
}

/// What an operator sees of an arbiter.
public struct ArbiterStanding: Hashable, Sendable {
    /// The accepted server's own name.
    public var accepted: String
    /// The name of the one that answers.
    public var found: String
    /// `host:port` as the one that answers calls itself.
    public var place: String
    public var revision: Int64
    /// Nodes that have yet to tell what they know.
    public var awaited: [String]
}

extension MySQLArbiter.Session {
    mutating func accept(without absent: [String]) throws -> ArbiterAcceptance {
        let engine = engine
        let result = try engine.transaction(.write) { () throws -> ArbiterAcceptance in
            let state = try self.state(engine.forUpdate)
            let generation = ArbiterContent.generation(after: state.generation)
            let revision = ArbiterContent.revision(after: state.revision, generation: generation)
            try engine.run(
                """
                UPDATE arbiter_state SET accepted = ?, place = ?, revision = ?, generation = ?
                WHERE id = 1
                """,
                [
                    .text(state.current.server), .text(state.place), .integer(revision),
                    .integer(generation),
                ])
            var pin = state.current
            pin.generation = generation
            try store(pin)
            for (table, key) in [("arbiter_configurations", "shard"), ("arbiter_nodes", "number")] {
                try engine.run(
                    "UPDATE \(table) SET revision = ? WHERE \(key) >= 0 LIMIT \(Limits.shards)",
                    [.integer(revision)])
            }
            var now = state
            (now.generation, now.revision) = (generation, revision)
            let accepted = try update(&now) { try $0.accept(without: absent) }
            return ArbiterAcceptance(
                before: ArbiterIdentity(text: "\(state.identity) on \(state.accepted)"),
                now: ArbiterIdentity(text: "\(state.identity) on \(state.current.server)"),
                awaited: accepted.awaited)
        }
        // This connection's memory is of whoever it was.
        generation = nil
        revision = 0
        return result
    }

    /// Throws while reports are awaited. It takes no lock once all have come.
    mutating func requireReports(_ state: ArbiterState) throws {
        var isOpen = false
        try engine.read(
            "SELECT 1 FROM arbiter_nodes WHERE generation < ? LIMIT 1", [.integer(state.generation)]
        ) { _ in isOpen = true }
        if isOpen { try change(needsAll: true) { _, _ in } }
    }

    /// After an acceptance: reports what this process knows, before anything else.
    func tell(_ state: inout ArbiterState) throws {
        guard let generation, generation < state.generation else { return }
        try update(&state) { try $0.report(known, from: own) }
    }

    func content(_ state: ArbiterState, withConfigurations: Bool = true) throws -> (
        content: ArbiterContent, facts: ClusterFacts
    ) {
        var (record, nodes) = (ArbiterRecord(), [UInt16: ClusterNode]())
        var (unreported, text) = (Set<UInt16>(), "")
        try Self.queueNodes(after: -1, engine) { nodes[$0] = $1 }
        try Self.queueTarget(after: 0, engine) { record.target = $0 }
        try Self.queueFacts(engine) { text += $0 }
        if withConfigurations { try queueAllConfigurations { record.remember([$0]) } }
        try engine.queueRead(
            "SELECT number FROM arbiter_nodes WHERE generation < ?", [.integer(state.generation)]
        ) { unreported.insert(UInt16(clamping: $0.integer(0))) }
        try engine.flush()
        let facts = try ArbiterText.facts(text)
        record.nodes = try nodes.inOrder()
        record.forgotten = facts.forgotten
        return (ArbiterContent(record, unreported: unreported), facts)
    }

    /// Applies a rule to the locked tables, and writes what it has changed.
    @discardableResult
    func update(
        _ state: inout ArbiterState, withConfigurations: Bool = true,
        _ rule: (inout ArbiterContent) throws -> Void
    ) throws -> ArbiterContent {
        var (after, facts) = try content(state, withConfigurations: withConfigurations)
        let before = after
        try rule(&after)
        guard after != before else { return after }
        let (old, new, revision) = (before.record, after.record, try nextRevision(&state))
        let heard = before.unreported.subtracting(after.unreported).map { Int($0) }
        for number in Set(new.nodes(since: old) + heard).sorted() {
            let generation = after.unreported.contains(UInt16(number)) ? 0 : state.generation
            try write([(number, new.nodes[number])], revision, generation)
        }
        if let target = new.target(since: old) { try write(target, version: target.version) }
        try write(new.configurations(since: old), revision)
        facts.forgotten = new.forgotten
        if new.forgotten != old.forgotten { try write(facts) }
        state.hasUnreportedNodes = !after.unreported.isEmpty
        return after
    }
}
