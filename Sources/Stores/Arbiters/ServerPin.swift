import EdgeCluster
import EdgeStores

/// Identifies the server and the data files of an arbiter, to tell a restart from a copy.
///
/// MySQL keeps its `server_uuid` with its data. MariaDB derives `server_uid` from its MAC address and
/// port, so a container gets a new one at each start. Its data is recognised by three facts instead:
/// a replica has another `server_id`, and a dump or a copy of the files has another directory or
/// creation time of a table. (MariaDB reports the change time of the table's `.frm` file.)
///
/// One of the two names may change at a time. Nodes then store the new pair in `arbiter_state.pin`.
struct ServerPin: Equatable {
    /// The acceptance that the pin belongs to. Earlier releases accept a server without updating the
    /// pin, which makes it void.
    var generation: Int64 = 0
    /// The server's name for itself.
    var server = ""
    /// The name of its data files; empty if the server's name identifies them.
    var files = ""

    /// A pin that no server matches.
    static func revoked(generation: Int64) -> ServerPin { ServerPin(generation: generation) }

    func matches(_ found: ServerPin) -> Bool {
        (hasName && server == found.server) || (!files.isEmpty && files == found.files)
    }

    /// False if nothing would tell this server from a copy.
    var identifiesServer: Bool { hasName || !files.isEmpty }

    /// Every MariaDB that finds no MAC address calls itself `unknown`. A server that shows neither
    /// a name nor its host and port gets `:`.
    private var hasName: Bool { !["", "unknown", ":"].contains(server) }

    var text: String { "\(generation)\n\(server)\n\(files)" }
}

extension ServerPin {
    init?(text: String) {
        let parts = text.split(separator: "\n", maxSplits: 2, omittingEmptySubsequences: false)
        guard parts.count == 3, let generation = Int64(parts[0]) else { return nil }
        self.init(generation: generation, server: String(parts[1]), files: String(parts[2]))
    }
}

/// What a server says about itself. It is filled when the engine's queue is sent.
final class ServerFacts {
    /// Global variables, by name.
    private(set) var variables: [String: String] = [:]
    private var created: String?
    private var fingerprint = ""

    init(queuedOn engine: MySQLEngine) throws {
        try engine.queueRead("SELECT \(Self.fingerprint)", []) { [self] in fingerprint = $0.text(0)
        }
        try engine.queueRead(
            """
            SHOW GLOBAL VARIABLES WHERE variable_name IN ('server_uid', 'server_uuid', 'hostname',
                'port', 'server_id', 'datadir', 'innodb_flush_log_at_trx_commit')
            """, []
        ) { [self] row in variables[row.text(0)] = row.text(1) }
        try engine.queueRead(Self.creationTime, []) { [self] row in created = row.textOrNil(0) }
    }

    /// Of a table that no migration alters.
    private static let creationTime = """
        SELECT create_time FROM information_schema.tables
        WHERE table_schema = database() AND table_name = 'arbiter_cluster'
        """

    /// Only MariaDB runs the comment.
    private static let fingerprint = """
        hex(concat_ws(' ', @@hostname, @@port, @@server_id, @@innodb_flush_log_at_trx_commit
            /*M! , @@datadir, (\(creationTime)) */))
        """

    /// Conditions that hold only while a server says the same. A proxy may move a connection to another
    /// server, and an operator may change a variable.
    var conditions: [SQLCondition] {
        var all: [SQLCondition] = [("\(Self.fingerprint) = ?", [.text(fingerprint)])]
        for name in ["server_uid", "server_uuid"] {
            if let value = variables[name] { all.append(("@@\(name) = ?", [.text(value)])) }
        }
        return all
    }

    /// The name of MariaDB's data files; empty if the server reports no creation time.
    var nameOfFiles: String {
        guard let created, let id = variables["server_id"], let path = variables["datadir"] else {
            return ""
        }
        return "\(id) \(created) \(path)"
    }
}

extension MySQLArbiterWrite {
    mutating func put(_ pin: ServerPin) {
        change("UPDATE arbiter_state SET pin = ?", [.text(pin.text)])
    }

    /// Moves the arbiter forward to a position.
    mutating func advance(to position: ArbiterPosition) {
        precondition(position >= state.position)
        change(
            "UPDATE arbiter_state SET generation = ?, revision = greatest(revision, ?)",
            [.integer(position.generation), .integer(position.revision)])
    }
}

extension MySQLArbiter.Session {
    /// Freezes the arbiter for all nodes if the accepted server has older tables than before.
    ///
    /// A disk snapshot or a loaded dump looks like a restart. Only a process that has read a later
    /// revision can tell. It leaves its numbers, which the next acceptance must exceed.
    func revokeIfRolledBack() throws {
        let state = try readState()
        guard state.found == state.accepted, memory.isAhead(of: state.position) else { return }
        let latest = memory.highWaterMark(over: state.position)
        var write = MySQLArbiterWrite(after: state, raisesRevision: false)
        write.advance(to: latest)
        write.put(ServerPin.revoked(generation: latest.generation))
        try write.send(on: engine)
    }
}
