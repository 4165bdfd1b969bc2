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
    var isRunning: Bool { self["Replica_SQL_Running"] == "Yes" }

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

    /// True if the server has applied every whole transaction that `other` had received.
    ///
    /// Positions are not enough: MySQL's parallel applier records its own only every 300 ms, and the
    /// received one counts half a transaction too. GTIDs do neither.
    private func hasApplied(_ other: MySQLApplier, usesGTIDs: Bool) -> Bool {
        if applied >= other.received { return true }
        if !["", "No"].contains(self["Using_Gtid"]) {
            let done = self["Gtid_Replica_Pos"].split(separator: ",")
            return other["Gtid_IO_Pos"].split(separator: ",").allSatisfy(done.contains)
        }
        guard usesGTIDs else { return false }
        let done = Self.ranges(self["Executed_Gtid_Set"])
        return Self.ranges(other["Retrieved_Gtid_Set"]).allSatisfy { one in
            done.contains {
                $0.source == one.source && $0.first <= one.first && $0.last >= one.last
            }
        }
    }

    /// Reads a GTID set of MySQL, such as `uuid:1-5:7:tag:1-2,uuid:3`.
    private static func ranges(_ set: String) -> [(source: String, first: UInt64, last: UInt64)] {
        set.filter { !$0.isWhitespace }.split(separator: ",").flatMap { group in
            var (ranges, tag) = ([(source: String, first: UInt64, last: UInt64)](), "")
            let parts = group.split(separator: ":")
            for part in parts.dropFirst() {
                let ends = part.split(separator: "-").compactMap { UInt64($0) }
                if let first = ends.first, let last = ends.last {
                    ranges.append(("\(parts[0]):\(tag)", first, last))
                } else {
                    tag = String(part)
                }
            }
            return ranges
        }
    }

    /// True if its source is gone, and it has not finished the last that it got.
    var isUnfinished: Bool { isRunning && hasDrained && applied < received }

    /// True if it runs, and has received changes that it may yet apply to the database.
    ///
    /// - Parameters:
    ///   - earlier: the channel a moment ago. If the source is busy with other tables, the applier is
    ///     never at the very end, so it only has to be where the end was then.
    ///   - usesGTIDs: true if MySQL's `gtid_mode` is on.
    func isBehind(on database: String, since earlier: MySQLApplier?, usesGTIDs: Bool = false)
        -> Bool
    {
        guard isRunning, mayWrite(to: database), !received.file.isEmpty,
            !hasApplied(self, usesGTIDs: usesGTIDs)
        else { return false }
        // The lag is a difference of whole seconds, on two clocks.
        guard let earlier, Int(self["Seconds_Behind_Source"]) ?? .max <= 2 else { return true }
        return !hasApplied(earlier, usesGTIDs: usesGTIDs)
    }
}

/// A server can be writable while it still applies what the previous primary wrote, as with two
/// primaries behind keepalived. The nodes would write those entries again, and the duplicate keys
/// would stop its replication, also that of other programs' rows.
extension MySQLConnection {
    /// A second in all, in which MySQL records its position three times.
    private static let applierLooks = 25
    private static let applierPauseUs: UInt32 = 40_000
    /// Workers must be idle for so many looks in a row, since one may be just about to wake.
    private static let idleLooks = 4
    private static let workerVariables = [
        "slave_parallel_threads", "slave_parallel_workers", "replica_parallel_workers",
    ]

    /// The statement that lets an account see the appliers and their workers.
    package var applierGrant: String {
        let right = server.flavor == .mariaDB ? "SLAVE MONITOR" : "REPLICATION CLIENT"
        return "GRANT \(right), PROCESS ON *.*"
    }

    package func seesAppliers() throws(StoreError) -> Bool { try appliers() != nil }

    /// Nil if the account may not see them. Empty if the server has no such statement.
    func appliers() throws(StoreError) -> [MySQLApplier]? {
        guard !server.flavor.isDistributed else { return [] }
        // MySQL knows the first form since 8.0.22, and the second until 8.4.
        let forms =
            server.flavor == .mariaDB
            ? ["SHOW ALL SLAVES STATUS"] : ["SHOW REPLICA STATUS", "SHOW SLAVE STATUS"]
        for sql in forms {
            var found: [[String: String]] = []
            do {
                try query(sql) { row in
                    let names = (row as? MySQLRow)?.columnNames ?? []
                    let fields = names.enumerated().map { ($1, row.text($0)) }
                    found.append(Dictionary(fields) { first, _ in first })
                }
                if server.flavor == .mariaDB, !found.isEmpty {
                    // The column of that name also counts the server's own transactions.
                    try query("SELECT @@gtid_slave_pos") { row in
                        for place in found.indices { found[place]["Gtid_Slave_Pos"] = row.text(0) }
                    }
                }
                return found.map(MySQLApplier.init)
            } catch StoreError.denied {
                return nil
            } catch {
                guard !isLost, case StoreError.engine = error else { throw StoreError.of(error) }
            }
        }
        return []
    }

    /// - Throws: `.readOnly` while an applier is behind, and `.denied` if the account could not see that.
    func requireIdleAppliers(of database: String) throws(StoreError) {
        guard let first = try appliers() else { return try requireNoApplier() }
        guard var behind = first.first(where: { $0.isBehind(on: database, since: nil) }) else {
            return
        }
        let settings = try globals(Self.workerVariables + ["gtid_mode"])
        let usesGTIDs = settings.contains { $0.name == "gtid_mode" && $0.value == "ON" }
        let workers = settings.compactMap { Int($0.value) }.max() ?? 0
        var idleLooks = 0
        for _ in 0..<Self.applierLooks {
            let all = try appliers() ?? first
            let late = all.filter { applier in
                let earlier = first.first { $0.source == applier.source }
                return applier.isBehind(on: database, since: earlier, usesGTIDs: usesGTIDs)
            }
            guard let one = late.first else { return }
            behind = one
            // MariaDB's channels share their workers.
            let channels = server.flavor == .mariaDB ? 1 : all.count(where: \.isRunning)
            let isIdle = late.allSatisfy(\.hasDrained) && idleWorkers() >= workers * channels
            idleLooks = isIdle ? idleLooks + 1 : 0
            if idleLooks == Self.idleLooks { return }
            usleep(Self.applierPauseUs)
        }
        throw .readOnly(
            "\(place) \(ArbiterFailure.applierWords) what \(behind.source) wrote; writes wait until "
                + "it has caught up. If that source is dead and the position no longer moves, run "
                + "STOP REPLICA")
    }

    /// MariaDB tells every account whether it replicates. MySQL does not.
    private func mayReplicate() throws(StoreError) -> Bool {
        var mayReplicate = true
        do {
            try query("SHOW GLOBAL STATUS LIKE 'Slaves_running'") {
                mayReplicate = $0.text(1) != "0"
            }
        } catch { throw StoreError.of(error) }
        return mayReplicate
    }

    private func requireNoApplier() throws(StoreError) {
        guard try mayReplicate() else { return }
        throw .denied(
            "\(place): the account cannot see whether the server still applies a former primary's "
                + "log, so writes wait; run \(applierGrant) TO that account")
    }

    /// The parallel workers that wait for more events. Without the right `PROCESS`, it sees none.
    private func idleWorkers() -> Int {
        let states = ["Waiting for an event from Coordinator", "Waiting for work from SQL thread"]
        var count = 0
        try? query("SHOW PROCESSLIST") { if states.contains($0.text(6)) { count += 1 } }
        return count
    }

    /// The setting by which the server's replication leaves out rows that collide; nil if none does.
    /// Such a setting does nothing on a server without a channel.
    func rowSkippingSetting() throws(StoreError) -> String? {
        guard let setting = Self.rowSkippingSetting(among: try globals(Self.skippingVariables))
        else { return nil }
        guard let channels = try appliers() else { return try mayReplicate() ? setting : nil }
        return channels.isEmpty ? nil : setting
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
