import EdgeLedger
import EdgeStores

/// Rows of a restored store that name its backup, one for each node. With them a starting node can
/// tell whether its data directory and the store come from the same backup.
///
/// They are kept in `cursors`: the lane is `#restore:NODE`, the segment is the backup's id, and the
/// offset is 1 once the node has started.
public struct RestoreMarks {
    public struct Mark: Sendable {
        public let backup: Int64
        public let hasStarted: Bool
    }

    private static let prefix = "#restore:"

    private let connection: any DumpConnection

    /// Connects to a store of any schema version. A SQLite file is not created.
    public init(_ store: StoreURL) throws {
        switch store {
        case .sqlite(let path): connection = try SQLiteDumpConnection(path)
        case .mysql(let address): connection = try MySQLConnection.open(address)
        }
    }

    init(connection: any DumpConnection) { self.connection = connection }

    /// Nil if the store was not restored from a backup of this node's cluster.
    public func mark(of node: String) throws -> Mark? {
        var mark: Mark?
        try connection.readPrimary(
            "SELECT segment, `offset` FROM cursors WHERE lane = \(Self.lane(node))"
        ) { mark = Mark(backup: $0.integer(0), hasStarted: $0.integer(1) != 0) }
        return mark
    }

    public func noteStart(of node: String) throws {
        try connection.execute("UPDATE cursors SET `offset` = 1 WHERE lane = \(Self.lane(node))")
    }

    /// Marks a store whose rows have been loaded.
    ///
    /// It also gets a new identity. A Redis that followed the original is ahead of it, and would skip
    /// new changes and events; nodes reject that Redis until it is emptied.
    func write(backup: Int64, nodes: [String]) throws {
        try disownExports()
        try connection.execute("DELETE FROM cursors WHERE lane LIKE '\(Self.prefix)%'")
        // The restored directories may be those of nodes that were forgotten after the backup.
        try connection.execute("DELETE FROM cursors WHERE lane LIKE '\(StoreFence.prefix)%'")
        for node in nodes {
            try connection.execute(
                "INSERT \(StoreTable.cursors.into) "
                    + "VALUES (\(Self.lane(node)), \(backup), 0)")
        }
        try connection.execute(
            "UPDATE cursors SET segment = \(Int64.random(in: 0...Int64.max)) "
                + "WHERE lane = '\(StoreIdentity.lane)'")
    }

    /// Makes the nodes read their journals from the start. A store from another moment than the
    /// backup's may have positions in journal files that the backup lacks.
    func forgetJournalPositions() throws {
        try connection.execute("DELETE FROM cursors WHERE lane NOT LIKE '#%'")
    }

    /// The original nodes may have added to their unfinished export files, and may still be running. A
    /// restored node that cut such a file to its length in the backup would destroy those rows.
    private func disownExports() throws {
        let tables =
            connection is SQLiteDumpConnection
            ? "SELECT name FROM sqlite_master"
            : "SELECT table_name FROM information_schema.tables WHERE table_schema = database()"
        guard try connection.texts(tables).contains("ledger_exports") else { return }
        try connection.execute("UPDATE ledger_exports SET node = '#restored'")
    }

    /// An SQL literal. The engines quote differently, so unusual characters are replaced.
    private static func lane(_ node: String) -> String {
        let name = node.utf8.prefix(128).map { byte in
            (0x2d...0x7a).contains(byte) && byte != 0x5c ? byte : UInt8(ascii: "_")
        }
        return "'\(prefix)\(String(decoding: name, as: UTF8.self))'"
    }
}
