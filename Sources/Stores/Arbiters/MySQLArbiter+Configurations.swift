import EdgeCluster
import EdgeReconciler
import EdgeStores
import EdgeTypes

/// Shards' configurations.
extension MySQLArbiter.Session {
    private static let columns = "shard, epoch, primary_member, members, sealed"

    /// By shard; nil within for a row that makes no sense.
    typealias Held = [ShardID: ShardConfiguration?]

    mutating func read(after revision: Int64, version: Int64) throws -> (
        ArbiterNews, PlacementTarget?
    ) {
        let engine = engine
        var rows: [ShardConfiguration] = []
        var nodes: [UInt16: ClusterNode] = [:]
        var target: PlacementTarget?
        var found: ArbiterSummary?
        var facts = ""
        let state = try ask {
            (rows, nodes, target, facts) = ([], [:], nil, "")
            // Without ORDER BY, which would make the server scan the primary key.
            try engine.queueRead(
                "SELECT \(Self.columns) FROM arbiter_configurations WHERE revision > ?",
                [.integer(revision)]
            ) { rows.append(try Self.configuration($0)) }
            try Self.queueNodes(after: revision, engine) { nodes[$0] = $1 }
            try Self.queueTarget(after: version, engine) { target = $0 }
            try Self.queueFacts(engine) { facts += $0 }
            try engine.queueRead(ArbiterSummary.query, []) { found = ArbiterSummary($0) }
        }
        found?.connection = engine.connections
        summary = state.pinned == state.current ? found : nil
        rows.sort { $0.shard < $1.shard }
        let news = ArbiterNews(
            configurations: rows, nodes: nodes,
            facts: state.revision == revision ? nil : try ArbiterText.facts(facts),
            revision: UInt64(state.revision))
        known.remember(news)
        known.remember(target)
        return (news, target)
    }

    /// A change that is given the configurations of some shards.
    private mutating func change<T>(
        shards: [ShardID], needsAll: Bool, _ body: (Held, inout ArbiterState, Self) throws -> T
    ) throws -> T {
        var held = Held()
        return try change(needsAll: needsAll) { session in
            try session.queueConfigurations(of: shards) { held[$0] = .some($1) }
        } _: { state, session in
            try body(held, &state, session)
        }
    }

    mutating func insert(_ rows: [ShardConfiguration]) throws {
        try change(shards: rows.map(\.shard), needsAll: true) { held, state, session in
            let new = rows.filter { held[$0.shard] == nil }
            let revision = try session.nextRevision(&state)
            try session.write(new, revision)
        }
    }

    mutating func compareAndSet(
        _ changes: [ConfigurationChange]
    ) throws -> [ConfigurationOutcome] {
        guard !changes.isEmpty else { return [] }
        let outcomes: [ConfigurationOutcome]
        do {
            outcomes = try change(shards: changes.map(\.next.shard), needsAll: true) {
                held, state, session in
                try session.decide(changes, held, &state)
            }
        } catch StoreError.unknownOutcome {
            outcomes = try readBack(changes)
        }
        for (change, outcome) in zip(changes, outcomes) {
            switch outcome {
            case .applied: known.remember([change.next])
            case .refused(let held): known.remember([held])
            case .unknown: break
            }
        }
        return outcomes
    }

    /// Each change by itself, against what the ones before it have made.
    private func decide(
        _ changes: [ConfigurationChange], _ held: Held, _ state: inout ArbiterState
    ) throws -> [ConfigurationOutcome] {
        var held = held
        var written: [ShardID: ShardConfiguration] = [:]
        let outcomes = changes.map { change -> ConfigurationOutcome in
            // A damaged row is that shard's trouble alone; so is one that is not there.
            guard case .some(.some(let now)) = held[change.next.shard] else { return .unknown }
            let outcome = change.outcome(against: now)
            guard outcome == .applied, now != change.next else { return outcome }
            held[change.next.shard] = change.next
            written[change.next.shard] = change.next
            return .applied
        }
        guard !written.isEmpty else { return outcomes }
        let revision = try nextRevision(&state)
        try write(written.values.sorted { $0.shard < $1.shard }, revision)
        return outcomes
    }

    /// Nobody knows what became of a commit: what is held now says that it was applied, or nothing.
    private mutating func readBack(
        _ changes: [ConfigurationChange]
    ) throws -> [ConfigurationOutcome] {
        // Its lock waits for whatever the lost connection still does.
        try change(shards: changes.map(\.next.shard), needsAll: false) { held, _, _ in
            changes.map { held[$0.next.shard] == $0.next ? .applied : .unknown }
        }
    }

    // MARK: Rows

    /// Without damaged rows, so that a report replaces them.
    func queueAllConfigurations(_ take: @escaping (ShardConfiguration) -> Void) throws {
        try engine.queueRead("SELECT \(Self.columns) FROM arbiter_configurations", []) { row in
            if let held = try? Self.configuration(row) { take(held) }
        }
    }

    private func queueConfigurations(
        of shards: [ShardID], _ take: @escaping (ShardID, ShardConfiguration?) -> Void
    ) throws {
        try engine.queueRead(
            "SELECT \(Self.columns) FROM arbiter_configurations\(engine.byKey) WHERE shard",
            in: Set(shards).sorted().map { .integer(Int64($0)) },
            " ORDER BY shard" + engine.forUpdate
        ) { row in
            guard let shard = ShardID(exactly: row.integer(0)) else { return }
            take(shard, try? Self.configuration(row))
        }
    }

    func write(_ rows: [ShardConfiguration], _ revision: Int64) throws {
        try engine.write(MySQLArbiterTables.configurations, rows: rows.count) { index, sink in
            let row = rows[index]
            sink.put(Int64(row.shard))
            sink.put(Int64(row.epoch))
            sink.put(ArbiterText.text(row.primary))
            sink.put(ArbiterText.members(row))
            sink.put(row.isSealed ? 1 : 0)
            sink.put(revision)
        }
    }

    private static func configuration(
        _ row: any SQLRow
    ) throws(StoreError) -> ShardConfiguration {
        try ArbiterText.configuration(
            shard: row.integer(0), epoch: row.integer(1), primary: row.text(2),
            members: row.text(3), isSealed: row.integer(4) != 0)
    }
}
