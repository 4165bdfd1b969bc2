import EdgeCluster
public import EdgeReconciler
import EdgeStores
public import EdgeTypes
import Synchronization

/// The arbiter of a cluster: tables in a MySQL or MariaDB database.
///
/// Every call is one transaction that begins by locking the one row of `arbiter_state`: calls of all
/// nodes take turns, so that revisions are in the order of commits and nothing deadlocks. Within it
/// the server is asked who it is. Tables on another server than the accepted one may come from an
/// asynchronous replica or a backup, which can lack the last decisions: nothing is changed through
/// them until an operator accepts them (`accept`). A server that restarts with its data under a new
/// name is the same server: see `ServerPin`.
///
/// Not noticed is a server that keeps its own name and has forgotten since this process began, or
/// one that was given up and comes back with its old tables: whoever accepts another server takes
/// the old tables away.
///
/// A read takes one round trip. A change of any number of shards takes two: one locks and reads, the
/// other writes and commits.
///
/// A lost connection is made anew at the next call; a call waits for a few seconds at most.
public final class MySQLArbiter: Arbiter, Sendable {
    private let session: Mutex<Session>

    /// Longest wait for the server's answer, and for another node's call, seconds.
    static let timeoutSeconds = 5
    static let lockWaitSeconds = 3
    static let attempts = 3

    /// What belongs to the connection, and what this process remembers.
    struct Session {
        // SAFETY: `engine` never leaves the lock.
        nonisolated(unsafe) let engine: MySQLEngine
        /// The node that asks through this, once it has said so.
        var own: ClusterNode?
        /// The acceptance that this process goes by; nil: it has asked nothing yet.
        var generation: Int64?
        /// The latest revision that was read or made.
        var revision: Int64 = 0
        /// What was read, decided or told.
        var known = ArbiterRecord()
        /// Of the last read, unless a call has failed since.
        var summary: ArbiterSummary?
    }

    /// Connects, and makes the tables where there are none.
    ///
    /// - Throws: `.notForThis` where the server may forget what it has committed; see
    ///   `MySQLSchema.prepare` and `identity` for the rest.
    public convenience init(_ address: MySQLAddress) throws(StoreError) {
        try self.init(address, mustBeAccepted: true)
    }

    /// - Parameter mustBeAccepted: false: whoever connects is going to accept it.
    public init(_ address: MySQLAddress, mustBeAccepted: Bool) throws(StoreError) {
        var options = MySQLOptions()
        options.timeoutSeconds = min(address.timeoutSeconds, Self.timeoutSeconds)
        options.lockWaitSeconds = Self.lockWaitSeconds
        // A node that vanishes in a change holds up those that take over from it.
        options.idleSeconds = Self.lockWaitSeconds
        // For a few rows it gains nothing, and a server that refuses it would fail a call.
        options.allowsBulk = false
        let engine = try MySQLEngine(address, options)
        try engine.prepare(MySQLArbiterTables.schema)
        engine.pipelines = true
        // Reads alone would not notice that the primary has moved.
        if address.endpoints.count > 1 { engine.looksEvery = .seconds(1) }
        session = Mutex(Session(engine: engine))
        try use { session in try session.found() }
        // The first call also pins the server's files, if the server is the accepted one.
        if mustBeAccepted { _ = try identity() } else { _ = try? identity() }
    }

    public func close() { session.withLock { $0.engine.close() } }

    public func identity() throws(StoreError) -> ArbiterIdentity {
        try use { session in
            let state = try session.ask {}
            return ArbiterIdentity(text: "\(state.identity) on \(state.accepted)")
        }
    }

    public func read(after revision: UInt64) throws(StoreError) -> ArbiterNews {
        try use { session in try session.read(after: Int64(bitPattern: revision), version: .max).0 }
    }

    public func insert(_ configurations: [ShardConfiguration]) throws(StoreError) {
        try use { session in try session.insert(configurations) }
    }

    public func compareAndSet(_ changes: [ConfigurationChange]) -> [ConfigurationOutcome] {
        do {
            return try use { session in try session.compareAndSet(changes) }
        } catch {
            // It may have been written or not: only asking again tells.
            return changes.map { _ in .unknown }
        }
    }

    public func raise(_ configurations: [ShardConfiguration]) throws(StoreError) {
        try use { session in
            session.known.remember(configurations)
            try session.change(needsAll: false) { state, session in
                _ = try session.update(&state) { $0.record.remember(configurations) }
            }
        }
    }

    /// Tries again where another transaction was in the way: nothing was changed.
    func use<T: Sendable>(
        attempts: Int = MySQLArbiter.attempts, _ body: (inout Session) throws -> T
    ) throws(StoreError) -> T {
        do {
            return try session.withLock { session in
                for _ in 1..<attempts {
                    do { return try body(&session) } catch StoreError.locked {}
                }
                return try body(&session)
            }
        } catch {
            session.withLock { $0.summary = nil }
            if case StoreError.otherIdentity = error {
                // Tried again at the next call if it fails.
                session.withLock { session in _ = try? session.revokeIfRolledBack() }
            }
            throw StoreError.ofArbiter(error)
        }
    }
}

/// The row that all calls lock, and who answers.
struct ArbiterState {
    var identity = ""
    /// The server's own name, as it was accepted.
    var accepted = ""
    var revision: Int64 = 0
    var generation: Int64 = 0
    /// `accepted` if the accepted server answers, under whatever name; otherwise the other's name.
    var found = ""
    /// The pin of this generation, if one is stored.
    var pinned: ServerPin?
    /// The pin of the server that answers.
    var current = ServerPin()
    /// `host:port`, as the server calls itself.
    var place = ""
    /// True if some node has not reported since the last acceptance. It may be a retired one.
    var hasUnreportedNodes = false
}

extension MySQLArbiter.Session {
    /// Reads in a transaction that changes nothing.
    ///
    /// - Parameter reads: queues the queries. It may be called again, and must then start afresh.
    mutating func ask(_ reads: () throws -> Void) throws -> ArbiterState {
        while true {
            let pending = try engine.transaction(.snapshot) {
                let pending = try queueState("")
                try reads()
                return pending
            }
            let state = try pending()
            try check(state)
            if generation == nil || generation == state.generation {
                noted(state)
                // Tried again at the next call if it fails.
                if state.pinned != state.current { try? change(needsAll: false) { _, _ in } }
                return state
            }
            // Accepted anew since then: what this process knows is told first.
            try change(needsAll: false) { _, _ in }
        }
    }

    /// Changes something in a transaction of its own.
    ///
    /// - Parameters:
    ///   - needsAll: only where every node has told what it knows.
    ///   - reads: as of `ask`. Their rows have arrived when `body` runs.
    mutating func change<T>(
        needsAll: Bool, reads: (Self) throws -> Void = { _ in },
        _ body: (inout ArbiterState, inout Self) throws -> T
    ) throws -> T {
        let engine = engine
        let (state, answer) = try engine.transaction(.write) {
            let pending = try queueState(engine.forUpdate)
            try reads(self)
            var state = try pending()
            try check(state)
            if state.pinned != state.current { try store(state.current) }
            let revision = state.revision
            try tell(&state)
            if state.revision != revision {
                try reads(self)
                try engine.flush()
            }
            if needsAll, state.hasUnreportedNodes { try update(&state) { try $0.beginDeciding() } }
            let answer = try body(&state, &self)
            return (state, answer)
        }
        noted(state)
        return answer
    }

    private mutating func noted(_ state: ArbiterState) {
        generation = state.generation
        revision = max(revision, state.revision)
    }

    /// Another transaction's row waits; with `lock` others wait for this one.
    func state(_ lock: String) throws -> ArbiterState { try queueState(lock)() }

    /// - Returns: a function that sends what is still queued, and gives the state.
    private func queueState(_ lock: String) throws -> () throws -> ArbiterState {
        var state: ArbiterState?
        try engine.queueRead(
            "SELECT identity, accepted, revision, generation, pin FROM arbiter_state WHERE id = 1"
                + lock,
            []
        ) { row in
            var held = ArbiterState()
            held.identity = row.text(0)
            held.accepted = row.text(1)
            held.revision = row.integer(2)
            held.generation = row.integer(3)
            if !row.isNull(4), let pin = ServerPin(text: row.text(4)),
                pin.generation == held.generation
            {
                held.pinned = pin
            }
            state = held
        }
        if !lock.isEmpty {
            // A statement of its own, so that its snapshot is taken once the lock is held.
            try engine.queueRead(
                "SELECT 1 FROM arbiter_nodes n JOIN arbiter_state s ON n.generation < s.generation "
                    + "WHERE s.id = 1 AND s.generation > 0 LIMIT 1", []
            ) { _ in state?.hasUnreportedNodes = true }
        }
        let facts = try ServerFacts(queuedOn: engine)
        return { [engine] in
            try engine.flush()
            guard var state else { throw StoreError.badRow("arbiter_state has no row") }
            Self.identify(facts, &state)
            let flush = facts.variables["innodb_flush_log_at_trx_commit"] ?? ""
            guard flush == "1" else {
                throw StoreError.arbiterNotDurable(engine.address, flush: flush)
            }
            guard state.current.identifiesServer else {
                throw StoreError.arbiterUnidentified(engine.address)
            }
            return state
        }
    }

    private static func identify(_ facts: ServerFacts, _ state: inout ArbiterState) {
        let found = facts.variables
        state.place = "\(found["hostname"] ?? ""):\(found["port"] ?? "")"
        // MariaDB before 10.5.26 has no name of its own but its place.
        let name = found["server_uid"] ?? found["server_uuid"] ?? state.place
        let files = found["server_uuid"] == nil ? facts.nameOfFiles : ""
        state.current = ServerPin(generation: state.generation, server: name, files: files)
        if state.pinned?.matches(state.current) ?? (name == state.accepted) {
            state.found = state.accepted
        } else {
            // Containers reuse MAC addresses, so a copy may have the name that was once accepted.
            state.found = name == state.accepted ? "\(name)-copy" : name
        }
    }

    /// Whether the tables lack decisions that this process has read.
    func isOlder(_ state: ArbiterState) -> Bool {
        state.generation < generation ?? 0
            || (state.generation == generation && state.revision < revision)
    }

    func check(_ state: ArbiterState) throws {
        guard state.found == state.accepted else {
            throw StoreError.otherIdentity(
                accepted: state.accepted, found: "\(state.found) (\(state.place))")
        }
        guard !isOlder(state) else {
            throw StoreError.otherIdentity(
                accepted: "\(state.accepted) at revision \(revision)",
                found: "\(state.found) (\(state.place)) at revision \(state.revision)")
        }
    }

    /// Whoever opens it first draws the identity, and takes the server as it is.
    mutating func found() throws {
        var isThere = false
        try engine.read("SELECT 1 FROM arbiter_state WHERE id = 1", []) { _ in isThere = true }
        guard !isThere else { return }
        var random = SystemRandomNumberGenerator()
        let drawn = (0..<2).map { _ in
            let digits = String(random.next() as UInt64, radix: 16)
            return String(repeating: "0", count: 16 - digits.count) + digits
        }.joined()
        try engine.transaction(.write) {
            var state = ArbiterState()
            let facts = try ServerFacts(queuedOn: engine)
            try engine.flush()
            // The server need not be fit to decide: with etcd, these tables only hold a fence.
            Self.identify(facts, &state)
            try engine.queue(
                """
                INSERT INTO arbiter_state (id, identity, accepted, place, revision, generation)
                VALUES (1, ?, ?, ?, 0, 0) ON DUPLICATE KEY UPDATE id = id
                """, [.text(drawn), .text(state.found), .text(state.place)])
        }
    }

    /// The next revision, which this transaction's rows bear.
    func nextRevision(_ state: inout ArbiterState) throws -> Int64 {
        state.revision += 1
        try engine.queue(
            "UPDATE arbiter_state SET revision = ? WHERE id = 1", [.integer(state.revision)])
        return state.revision
    }
}
