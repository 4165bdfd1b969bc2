import EdgeReconciler
import EdgeStores

/// Ends the arbiter in a store for good, in a way that earlier releases obey too.
///
/// A migration that no release knows keeps processes from opening or accepting the arbiter. For
/// processes that have it open, MySQL's tables name another server, and SQLite's are renamed.
struct StoreArbiterFence {
    /// The number of that migration. Its name is the identity of the arbiter in etcd.
    static let migration = 1_000_001

    private let engine: StoreEngine
    private let connection: any DumpConnection

    /// The arbiter's tables must exist.
    init(_ store: StoreURL) throws {
        engine = store.engine
        switch store {
        case .sqlite(let path):
            connection = try SQLiteDumpConnection(StorePart.arbiter.sqlitePath(ofStore: path))
            try connection.execute("PRAGMA synchronous = FULL")
        case .mysql(let address):
            var options = MySQLOptions()
            // The transaction is idle while etcd is written.
            options.idleSeconds = 60
            connection = try MySQLConnection.open(address, options)
        }
    }

    private var ledger: String {
        engine == .mysql ? MySQLArbiterTables.schema.ledger : "schema_migrations"
    }

    /// Runs `body` in a transaction during which the arbiter can be read, but decides nothing.
    func locked<T>(_ body: () throws -> T) throws -> T {
        try connection.execute(engine == .mysql ? "START TRANSACTION" : "BEGIN IMMEDIATE")
        do {
            if engine == .mysql {
                _ = try connection.texts("SELECT id FROM arbiter_state WHERE id = 1 FOR UPDATE")
            }
            let result = try body()
            try connection.execute("COMMIT")
            return result
        } catch {
            try? connection.execute("ROLLBACK")
            throw error
        }
    }

    /// The identity of the arbiter in etcd that has replaced this one, if any.
    func successor() throws -> String? {
        try connection.texts(selectSuccessor).first
    }

    /// The same outside `locked`.
    func committedSuccessor() throws -> String? {
        try connection.primaryTexts(selectSuccessor).first
    }

    private var selectSuccessor: String {
        "SELECT name FROM \(ledger) WHERE number = \(Self.migration)"
    }

    /// The value for `EtcdKey.cluster`; nil if no node has registered.
    func cluster() throws -> String? {
        var text: String?
        let table = engine == .mysql ? "arbiter_cluster WHERE id = 1" : "cluster"
        try connection.query("SELECT name, shards FROM \(table)") {
            text = EtcdRecords.text(cluster: $0.text(0), shards: Int($0.integer(1)))
        }
        return text
    }

    /// Call it within `locked`.
    func close(successor: String) throws {
        precondition(successor.allSatisfy(\.isHexDigit))
        try connection.execute(
            "INSERT INTO \(ledger) VALUES (\(Self.migration), '\(successor)', 0)")
        switch engine {
        case .mysql:
            try connection.execute(
                "UPDATE arbiter_state SET accepted = 'etcd', pin = NULL, revision = revision + 1")
        case .sqlite:
            for table in ["arbiter", "targets"] {
                try connection.execute("ALTER TABLE \(table) RENAME TO moved_\(table)")
            }
            try connection.execute("PRAGMA user_version = \(Self.migration)")
        }
    }
}

extension StoreError {
    /// True for the error with which a store's arbiter fails to open once etcd has replaced it.
    public var isArbiterMoved: Bool {
        if case .newerSchema(StoreArbiterFence.migration, _, _) = self { true } else { false }
    }

    /// That error in an operator's words.
    public static let arbiterMoved = StoreError.notForThis(
        "this cluster's arbiter is in etcd; set DOWNPOUR_ETCD_URLS, and `arbiter: etcd` in the "
            + "topology file")
}
