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
        (!server.isEmpty && server == found.server) || (!files.isEmpty && files == found.files)
    }

    var text: String { "\(generation)\n\(server)\n\(files)" }
}

extension ServerPin {
    init?(text: String) {
        let parts = text.split(separator: "\n", maxSplits: 2, omittingEmptySubsequences: false)
        guard parts.count == 3, let generation = Int64(parts[0]) else { return nil }
        self.init(generation: generation, server: String(parts[1]), files: String(parts[2]))
    }
}

extension MySQLArbiter.Session {
    /// The name of MariaDB's data files; empty if the server reports no creation time.
    ///
    /// - Parameter variables: the server's global variables, by name.
    func nameOfFiles(_ variables: [String: String]) throws -> String {
        var created: String?
        // A table that no migration alters.
        try engine.read(
            """
            SELECT create_time FROM information_schema.tables
            WHERE table_schema = database() AND table_name = 'arbiter_cluster'
            """, []
        ) { row in
            if !row.isNull(0) { created = row.text(0) }
        }
        guard let created, let id = variables["server_id"], let path = variables["datadir"] else {
            return ""
        }
        return "\(id) \(created) \(path)"
    }

    func store(_ pin: ServerPin) throws {
        try engine.run("UPDATE arbiter_state SET pin = ? WHERE id = 1", [.text(pin.text)])
    }

    /// Freezes the arbiter for all nodes if another server has the accepted files in an older state.
    ///
    /// A disk snapshot looks like a restart. Only a process that has read a later revision can tell.
    func revokeIfRolledBack() throws {
        try engine.transaction(.write) {
            let state = try self.state(engine.forUpdate)
            guard state.found == state.accepted, isOlder(state), state.current.server != server
            else { return }
            try store(.revoked(generation: state.generation))
        }
    }
}
