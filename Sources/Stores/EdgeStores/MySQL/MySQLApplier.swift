import EdgeReconciler
import EdgeTypes
import Glibc
import MySQLClient

/// One channel of a server's replication, as `SHOW REPLICA STATUS` describes it.
struct MySQLApplier {
    /// A place in the source's binary log.
    struct Position: Comparable {
        var file: String
        var offset: Int64

        /// The number at the end of a file's name gets a seventh digit in the end.
        static func < (left: Self, right: Self) -> Bool {
            (left.file.count, left.file, left.offset) < (right.file.count, right.file, right.offset)
        }
    }

    private let fields: [String: String]

    /// - Parameter fields: by column. MySQL 8 and MariaDB name them differently.
    init(_ fields: [String: String]) {
        self.fields = Dictionary(
            fields.map {
                ($0.replacing("Master", with: "Source").replacing("Slave", with: "Replica"), $1)
            }, uniquingKeysWith: { first, _ in first })
    }

    private subscript(_ name: String) -> String { fields[name] ?? "" }

    var source: String { "\(self["Source_Host"]):\(self["Source_Port"])" }
    private var isRunning: Bool { self["Replica_SQL_Running"] == "Yes" }

    /// The error that has stopped it; nil if none has.
    var error: String? {
        isRunning || self["Last_SQL_Error"].isEmpty ? nil : self["Last_SQL_Error"]
    }

    private var received: Position {
        Position(file: self["Source_Log_File"], offset: Int64(self["Read_Source_Log_Pos"]) ?? 0)
    }

    private var applied: Position {
        Position(
            file: self["Relay_Source_Log_File"], offset: Int64(self["Exec_Source_Log_Pos"]) ?? 0)
    }

    /// True if its source is gone and it has read all that it got. What is left of the relay log is
    /// then half a transaction, unless parallel workers are still busy.
    var hasDrained: Bool {
        self["Replica_IO_Running"] != "Yes"
            && self["Replica_SQL_Running_State"].firstRange(of: "has read all relay log") != nil
    }

    /// False if its filters keep it away from the database.
    private func mayWrite(to database: String) -> Bool {
        func list(_ name: String) -> [String] { self[name].split(separator: ",").map(String.init) }
        // A pattern counts as a match from its first wildcard on.
        func mayMatch(_ table: String) -> Bool {
            (database + ".").hasPrefix(table.prefix { !"%_\\.".contains($0) })
                && (table.hasPrefix(database + ".")
                    || table.prefix { $0 != "." }.contains { "%_".contains($0) })
        }
        let (only, tables) = (
            list("Replicate_Do_DB"), list("Replicate_Do_Table") + list("Replicate_Wild_Do_Table")
        )
        guard only.isEmpty || only.contains(database),
            !list("Replicate_Ignore_DB").contains(database)
        else { return false }
        guard tables.isEmpty else { return tables.contains(where: mayMatch) }
        return !list("Replicate_Wild_Ignore_Table").contains(database + ".%")
    }

    /// True if it runs, and has received changes that it may yet apply to the database.
    ///
    /// - Parameter earlier: the channel a moment ago. If the source is busy with other tables, the
    ///   applier is never at the very end, so it only has to be where the end was then.
    func isBehind(on database: String, since earlier: MySQLApplier?) -> Bool {
        guard isRunning, mayWrite(to: database), !received.file.isEmpty, applied < received else {
            return false
        }
        guard let earlier, self["Seconds_Behind_Source"] == "0" else { return true }
        return applied < earlier.received
    }
}

/// A server can be writable while it still applies what the previous primary wrote, as with two
/// primaries behind keepalived. The nodes would write those entries again, and the duplicate keys
/// would stop its replication, also that of other programs' rows.
extension MySQLConnection {
    private static let applierLooks = 5
    private static let applierPauseUs: UInt32 = 40_000

    /// Empty if the account may not see them, or the server has no such statement.
    func appliers() throws(StoreError) -> [MySQLApplier] {
        guard !server.flavor.isDistributed else { return [] }
        // MySQL knows the first form since 8.0.22, and the second until 8.4.
        let forms =
            server.flavor == .mariaDB
            ? ["SHOW ALL SLAVES STATUS"] : ["SHOW REPLICA STATUS", "SHOW SLAVE STATUS"]
        for sql in forms {
            var found: [MySQLApplier] = []
            do {
                try query(sql) { row in
                    let names = (row as? MySQLRow)?.columnNames ?? []
                    let fields = names.enumerated().map { ($1, row.text($0)) }
                    found.append(MySQLApplier(Dictionary(fields) { first, _ in first }))
                }
                return found
            } catch {
                if isLost { throw StoreError.of(error) }
                guard case StoreError.engine = error else { break }
            }
        }
        return []
    }

    /// - Throws: `.readOnly` while an applier is behind, so that the server counts as a replica.
    func requireIdleAppliers(of database: String) throws(StoreError) {
        var first: [MySQLApplier]?
        var haveDrained = true
        for look in 1...Self.applierLooks {
            let all = try appliers()
            let late = all.filter { applier in
                applier.isBehind(on: database, since: first?.first { $0.source == applier.source })
            }
            guard let behind = late.first else { return }
            haveDrained = haveDrained && late.allSatisfy(\.hasDrained)
            guard look < Self.applierLooks else {
                if haveDrained, (try? appliesInParallel()) == false { return }
                throw .readOnly(
                    "\(place) \(ArbiterFailure.applierWords) what \(behind.source) wrote; writes "
                        + "wait until it has caught up. If that source is dead and the position "
                        + "no longer moves, run STOP REPLICA")
            }
            first = first ?? all
            usleep(Self.applierPauseUs)
        }
    }

    private func appliesInParallel() throws -> Bool {
        var found = false
        try query(
            """
            SHOW GLOBAL VARIABLES WHERE variable_name IN
                ('slave_parallel_threads', 'slave_parallel_workers', 'replica_parallel_workers')
            """
        ) { row in found = found || row.text(1) != "0" }
        return found
    }

    /// The setting by which the server's replication leaves out rows that collide; nil if none does.
    func rowSkippingSetting() throws -> String? {
        Self.rowSkippingSetting(among: try globals(Self.skippingVariables))
    }

    static let skippingVariables = [
        "slave_skip_errors", "replica_skip_errors", "slave_exec_mode", "replica_exec_mode",
    ]

    static func rowSkippingSetting(among globals: [(name: String, value: String)]) -> String? {
        let skipping: Set<Substring> = ["1032", "1062", "ALL", "IDEMPOTENT"]
        for (name, value) in globals where skippingVariables.contains(name) {
            let values = value.uppercased().split(separator: ",")
            if !skipping.isDisjoint(with: values) { return "\(name) = \(value)" }
        }
        return nil
    }
}
