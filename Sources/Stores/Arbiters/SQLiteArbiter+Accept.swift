import EdgeCluster
public import EdgeReconciler
public import EdgeTypes
import GRDB

/// An older copy of the file catches up as a server does: an operator accepts it, and the nodes
/// report.
extension SQLiteArbiter {
    public func raise(_ configurations: [ShardConfiguration]) throws(StoreError) {
        try run { _ in memory.known.remember(configurations) }
        _ = try change(needsAll: false) {
            try Self.update($0) { $0.record.remember(configurations) }
        }
    }

    public func accept(without absent: [String]) throws(StoreError) -> ArbiterAcceptance {
        let identity = try identity()
        let accepted = try change(needsAll: false) { database in
            let next = try Self.position(database).acceptedNow()
            try Self.write(note: "generation", "\(next.generation)", database)
            for table in ["arbiter", "configurations", "nodes"] {
                try database.execute(sql: "UPDATE \(table) SET revision = \(next.revision)")
            }
            return try Self.update(database) { try $0.accept(without: absent) }
        }
        return ArbiterAcceptance(before: identity, now: identity, awaited: accepted.awaited)
    }

    public func standing() throws(StoreError) -> ArbiterStanding {
        let name = try identity().text
        return try run { database in
            try database.beginTransaction(.deferred)
            defer { try? database.commit() }
            return ArbiterStanding(
                accepted: name, found: name, place: "this machine",
                revision: try Self.position(database).revision,
                awaited: try Self.content(database).awaited)
        }
    }

    /// Runs `body` in a transaction of its own.
    ///
    /// - Parameter needsAll: true if every node must have reported.
    func change<T>(needsAll: Bool, _ body: (Database) throws -> T) throws(StoreError) -> T {
        try run { database in
            try catchUp(database)
            try database.beginTransaction(.immediate)
            defer { if database.isInsideTransaction { try? database.rollback() } }
            // The file may have been replaced or accepted while this call waited for its lock.
            guard !memory.owesReport(at: try checkedPosition(database)) else {
                throw StoreError.locked("the arbiter is being accepted")
            }
            if needsAll { try Self.beginDeciding(database) }
            let (result, position) = (try body(database), try Self.position(database))
            try database.commit()
            if !memory.owesReport(at: position) { memory.note(position) }
            return result
        }
    }

    /// Reports what this process knows, if the file was accepted since its last call.
    func catchUp(_ database: Database) throws {
        let held = try checkedPosition(database)
        if memory.owesReport(at: held) {
            try database.inTransaction(.immediate) {
                try Self.update(database) { try memory.report(to: &$0) }
                return .commit
            }
        }
        memory.note(held)
    }

    /// - Throws: if the file lacks decisions that this process has seen.
    private func checkedPosition(_ database: Database) throws -> ArbiterPosition {
        let held = try Self.position(database)
        guard let seen = memory.seen, memory.isAhead(of: held) else { return held }
        throw StoreError.otherIdentity(
            accepted: "revision \(seen.revision)", found: "a file at revision \(held.revision)")
    }

    static func beginDeciding(_ database: Database) throws {
        guard try !note("unreported", database).isEmpty else { return }
        try update(database) { try $0.beginDeciding() }
    }

    private static func position(_ database: Database) throws -> ArbiterPosition {
        ArbiterPosition(
            generation: Int64(try note("generation", database)) ?? 0,
            revision: try Int64.fetchOne(database, sql: "SELECT revision FROM arbiter") ?? 0
        )
    }

    /// Without damaged configurations, so that a report replaces them.
    private static func content(_ database: Database) throws -> ArbiterContent {
        guard let unreported = PlacementTarget.numbers(try note("unreported", database)) else {
            throw StoreError.badRow("the arbiter's list of nodes that have not reported")
        }
        let rows = try Row.fetchAll(database, sql: "SELECT \(columns) FROM configurations")
        let record = ArbiterRecord(
            nodes: try all(database), target: try target(after: 0, database),
            configurations: rows.compactMap { try? configuration($0) },
            forgotten: try facts(database).forgotten)
        return ArbiterContent(record, unreported: Set(unreported))
    }

    /// Applies a rule within a transaction, and writes what it has changed.
    @discardableResult
    static func update(_ database: Database, _ rule: (inout ArbiterContent) throws -> Void) throws
        -> ArbiterContent
    {
        let before = try content(database)
        var after = before
        try rule(&after)
        guard after != before else { return after }
        let (old, new, revision) = (before.record, after.record, try raiseRevision(database))
        for number in new.nodes(since: old) {
            try write(new.nodes[number], number, revision, database)
        }
        if let target = new.target(since: old) { try write(target, database) }
        for row in new.configurations(since: old) { try write(row, revision, database) }
        if new.forgotten != old.forgotten {
            var facts = try facts(database)
            facts.forgotten = new.forgotten
            try write(note: "facts", facts.text, database)
        }
        try write(note: "unreported", PlacementTarget.text(after.unreported.sorted()), database)
        return after
    }
}
