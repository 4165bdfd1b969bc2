public import EdgeCluster
public import EdgeReconciler
import EdgeTypes
import GRDB

/// Who the cluster's nodes are.
extension SQLiteArbiter {
    public func register(
        _ own: ClusterNode, founding: ClusterFounding, kept: ArbiterRecord?
    ) throws(StoreError) -> [ClusterNode] {
        let held = try change(needsAll: false) { database in
            try Self.found(founding, Self.raiseRevision(database), database)
            return try Self.update(database) { try $0.register(own, kept: kept) }.record
        }
        try run { _ in (memory.own, memory.known) = (own, held) }
        return held.nodes
    }

    /// Whoever comes first says what the cluster is.
    private static func found(
        _ founding: ClusterFounding, _ revision: Int64, _ database: Database
    ) throws {
        if let held = try Row.fetchOne(database, sql: "SELECT name, shards FROM cluster") {
            return try founding.requireSame(name: held[0], shards: held[1])
        }
        try database.execute(
            sql: "INSERT INTO cluster VALUES (?, ?)",
            arguments: [founding.cluster, founding.shards])
        for (number, node) in founding.nodes.enumerated() {
            try write(node, number, revision, database)
        }
        if try Row.fetchOne(database, sql: "SELECT 1 FROM targets") == nil {
            try write(founding.target.decided, database)
        }
    }

    static func write(
        _ node: ClusterNode, _ number: Int, _ revision: Int64, _ database: Database
    ) throws {
        try database.execute(
            sql: "INSERT OR REPLACE INTO nodes VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?)",
            arguments: [
                number, node.name, node.region, node.zone, node.host, node.http, node.resp,
                node.bus, node.admin, revision,
            ])
    }

    static func all(_ database: Database) throws -> [ClusterNode] {
        let numbered = try nodes(after: -1, database)
        return try numbered.inOrder()
    }

    static func nodes(
        after revision: Int64, _ database: Database
    ) throws -> [UInt16: ClusterNode] {
        let rows = try Row.fetchAll(
            database,
            sql: """
                SELECT number, name, region, zone, host, http, resp, bus, admin
                FROM nodes WHERE revision > ?
                """, arguments: [revision])
        var nodes: [UInt16: ClusterNode] = [:]
        for row in rows {
            guard let number = UInt16(exactly: row[0] as Int64), number < Limits.nodes else {
                throw StoreError.badRow("a node: \(row)")
            }
            nodes[number] = ClusterNode(
                name: row[1], region: row[2], zone: row[3], host: row[4], http: row[5],
                resp: row[6], bus: row[7], admin: row[8])
        }
        return nodes
    }
}

extension [UInt16: ClusterNode] {
    /// In order of their numbers, without a gap.
    func inOrder() throws -> [ClusterNode] {
        try (0..<count).map { number in
            guard let node = self[UInt16(number)] else {
                throw StoreError.badRow("node number \(number) is missing")
            }
            return node
        }
    }
}
