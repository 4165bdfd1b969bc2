/// The kind of server behind a `mysql://` URL, and the SQL in which the kinds differ.
public enum MySQLFlavor: Sendable {
    case mysql, mariaDB, oceanBase, tiDB

    /// - Parameter version: the server's `@@version`. A proxy may send another in the handshake.
    public init(version: String) {
        let marks: [(String, MySQLFlavor)] = [
            ("OceanBase", .oceanBase), ("TiDB", .tiDB), ("MariaDB", .mariaDB),
        ]
        self = marks.first { version.contains($0.0) }?.1 ?? .mysql
    }

    /// True for the engines that spread rows over machines.
    ///
    /// They lock only rows that exist, and have no shared row locks. Under REPEATABLE READ their
    /// plain reads miss what was committed while the transaction waited for a lock.
    public var isDistributed: Bool { self == .oceanBase || self == .tiDB }

    /// The statements that make a distributed engine's session wait and read as InnoDB's does.
    public func sessionStatements(lockWaitSeconds: Int) -> [String] {
        let latestRows = "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED"
        switch self {
        case .mysql, .mariaDB: return []
        case .oceanBase:
            // It ignores `innodb_lock_wait_timeout`, and by default ends a statement after 10 s, even
            // a backup's query that is sending rows. The client's timeout ends a silent one.
            let weekUs = 7 * 86_400 * 1_000_000
            return [
                """
                SET SESSION ob_query_timeout = \(weekUs), ob_trx_timeout = \(weekUs),
                    ob_trx_lock_timeout = \(lockWaitSeconds * 1_000_000),
                    ob_read_consistency = 'STRONG'
                """, latestRows,
            ]
        case .tiDB:
            // An optimistic transaction takes no locks.
            return ["SET SESSION tidb_txn_mode = 'pessimistic'", latestRows]
        }
    }

    /// The statements that begin a transaction whose queries all see the same moment.
    public var beginSnapshot: [String] {
        let begin = "START TRANSACTION WITH CONSISTENT SNAPSHOT"
        // Without SESSION, the level holds for one transaction.
        let level = "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ"
        switch self {
        case .mysql, .mariaDB: return [begin + ", READ ONLY"]
        // It rejects READ ONLY.
        case .tiDB: return [level, begin]
        // It takes the snapshot only at the first read of a stored table, and this view has one.
        case .oceanBase: return [level, begin, "SELECT 1 FROM information_schema.schemata LIMIT 1"]
        }
    }

    /// The same without READ ONLY, which a proxy takes as leave to use a replica.
    public var beginSnapshotOnPrimary: [String] {
        isDistributed ? beginSnapshot : ["START TRANSACTION WITH CONSISTENT SNAPSHOT"]
    }

    /// The end of a SELECT that keeps its rows from changing, and blocks as few readers as it can.
    public var sharedLock: String { isDistributed ? "FOR UPDATE" : "LOCK IN SHARE MODE" }

    /// The number of partitions that a large table gets on a distributed engine.
    public static let partitions = 16
}
