import Arbiters
import EdgeLedger
import EdgeReconciler
import EdgeStores
import MySQLClient

/// Reads a store, and its arbiter if there is one, as of one moment.
///
/// Call `init`, `freeze` and `write` in this order, from one thread at a time. All three block.
public final class StoreDump: @unchecked Sendable {
    // SAFETY: the caller does not use the connections from two threads at once.
    private struct Source {
        let part: StorePart
        let version: Int
        let connection: any DumpConnection
    }

    public let engine: StoreEngine
    /// Equal on all nodes that share the store.
    public let identity: String
    private let sources: [Source]

    /// The store's schema version in this release.
    public static var schema: Int { StorePart.store.version(.sqlite) }

    /// The version of the rows that `write` hands over: see `NextSchema`.
    public var schema: Int { sources[0].version }

    /// Connects, so that `freeze` is quick.
    ///
    /// - Parameter generation: the earliest generation of the arbiter that the node may use.
    /// - Throws: `StoreError`; also if the schema is not this release's, or the server is read-only.
    public init(_ store: StoreURL, hasArbiter: Bool, generation: Int64? = nil) throws {
        let parts = hasArbiter ? StorePart.allCases : [.store]
        let sources: [Source]
        switch store {
        case .sqlite(let path):
            sources = try parts.map { part in
                let file = part.sqlitePath(ofStore: path)
                let connection = try SQLiteDumpConnection(file)
                try connection.execute("PRAGMA query_only = 1")
                let version = try Self.check(
                    part, .sqlite, try connection.texts("PRAGMA user_version"), at: file)
                return Source(part: part, version: version, connection: connection)
            }
        case .mysql(let address):
            let connection = try Self.connect(
                address, hasArbiter: hasArbiter, generation: generation)
            sources = try parts.map { part in
                let found = try connection.texts(
                    "SELECT max(number) FROM `\(part.mysqlSchema.ledger)`")
                let version = try Self.check(part, .mysql, found, at: "\(address)")
                return Source(part: part, version: version, connection: connection)
            }
        }
        var identity: String?
        try sources[0].connection.query(
            "SELECT segment, `offset` FROM cursors WHERE lane = '\(StoreIdentity.lane)'"
        ) { identity = "\($0.integer(0))-\($0.integer(1))" }
        guard let identity else { throw StoreError.behind("no node has opened the store yet") }
        engine = store.engine
        self.identity = identity
        self.sources = sources
    }

    /// A replica, or a server that was not accepted, may lack decisions of the arbiter. A restore
    /// would make that state the valid one.
    private static func connect(
        _ address: MySQLAddress, hasArbiter: Bool, generation: Int64?
    ) throws -> MySQLConnection {
        var options = MySQLOptions()
        // Such a connection may be idle within a transaction, and may read slowly.
        options.needsWriting = false
        let connection = try MySQLConnection.open(address, options)
        guard !connection.server.isReadOnly else {
            throw StoreError.readOnly("\(address) is read-only; a backup needs the primary")
        }
        guard hasArbiter else { return connection }
        let arbiter = try MySQLArbiter(address)
        defer { arbiter.close() }
        if let generation { try arbiter.require(generation: generation) }
        guard try arbiter.standing().awaited.isEmpty else {
            throw StoreError.notForThis(
                "the arbiter waits for nodes to report; see `downpour cluster arbiter status`")
        }
        return connection
    }

    private static func check(
        _ part: StorePart, _ engine: StoreEngine, _ version: [String], at place: String
    ) throws -> Int {
        let (found, known) = (version.first.flatMap { Int($0) } ?? 0, part.version(engine))
        if part == .store, found == NextSchema.previous { return found }
        if found > known { throw StoreError.newerSchema(found: found, known: known, path: place) }
        if found < known { throw StoreError.olderSchema(found: found, known: known, path: place) }
        return found
    }

    /// Fixes the moment that `write` shows. Writers of the store do not wait.
    ///
    /// - Returns: the names of the nodes that the arbiter lists as members of a shard at that moment.
    public func freeze() throws -> [String] {
        switch engine {
        case .mysql:
            let connection = sources[0].connection
            let flavor = (connection as? MySQLConnection)?.server.flavor ?? .mysql
            for sql in flavor.beginSnapshotOnPrimary { try connection.execute(sql) }
        case .sqlite:
            for source in sources {
                try source.connection.execute("BEGIN DEFERRED")
                // The first read starts the snapshot.
                try source.connection.execute("SELECT count(*) FROM schema_migrations")
            }
        }
        if schema == NextSchema.previous { try NextSchema.requireUnused(sources[0].connection) }
        guard let arbiter = sources.first(where: { $0.part == .arbiter })?.connection else {
            return []
        }
        let prefix = engine == .mysql ? "arbiter_" : ""
        // See `ArbiterText` for the form of a member.
        let numbers = Set(
            try arbiter.texts("SELECT DISTINCT members FROM \(prefix)configurations")
                .flatMap { $0.split(separator: " ") }
                .compactMap { member in Int64(member.prefix { $0 != "." }, radix: 16) })
        var names: [String] = []
        try arbiter.query("SELECT number, name FROM \(prefix)nodes") { row in
            if numbers.contains(row.integer(0)) { names.append(row.text(1)) }
        }
        return names
    }

    /// Hands over all rows as a `RowsFile`, in chunks.
    ///
    /// - Parameter withoutStore: true for only the arbiter, and what `SeparateStore` needs.
    public func write(withoutStore: Bool, _ emit: @escaping ([UInt8]) throws -> Void) throws {
        var writer = RowsWriter(engine, emit: emit)
        for source in sources {
            writer.begin(source.part, version: source.version)
            // The previous release rejects a table that it does not know.
            let later = StoreSchema.tables.filter { source.part == .store && $0.schema > schema }
            for table in source.part.tables(engine)
            where !later.contains(where: { $0.name == table }) {
                if withoutStore, source.part == .store, !SeparateStore.tables.contains(table) {
                    continue
                }
                let columns = try columns(of: table, source.connection)
                writer.begin(table: table, columns)
                try source.connection.query("SELECT \(RowsFile.list(columns)) FROM `\(table)`") {
                    try writer.add($0, columns)
                }
            }
        }
        try writer.finish()
    }

    /// The columns that are not generated.
    private func columns(
        of table: String, _ connection: any DumpConnection
    ) throws -> [RowsFile.Column] {
        let sql =
            engine == .sqlite
            ? "SELECT name, type FROM pragma_table_xinfo('\(table)') WHERE hidden = 0"
            : """
            SELECT column_name, data_type FROM information_schema.columns
            WHERE table_schema = database() AND table_name = '\(table)'
                AND coalesce(generation_expression, '') = '' ORDER BY ordinal_position
            """
        var columns: [RowsFile.Column] = []
        try connection.query(sql) { row in
            let (name, type) = (row.text(0), row.text(1).lowercased())
            // SQLite keeps user ids, which are unsigned, in columns of type ANY.
            let isInteger = type.hasSuffix("int") || type == "integer" || type == "any"
            let isBlob = type.hasSuffix("blob")
            // A server without an exact collation keeps names as VARBINARY.
            let isText = type.hasSuffix("text") || type.hasSuffix("char") || type == "varbinary"
            guard isInteger || isBlob || isText else {
                throw StoreError.notForThis(
                    "column \(table).\(name) has the type \(type), which a backup cannot hold")
            }
            columns.append(
                RowsFile.Column(name: name, kind: isInteger ? .integer : isBlob ? .blob : .text))
        }
        guard !columns.isEmpty else { throw StoreError.foreign(path: "table \(table)") }
        return columns
    }
}
