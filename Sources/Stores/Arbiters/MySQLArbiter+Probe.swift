public import EdgeReconciler
import EdgeStores

extension MySQLArbiter {
    /// It needs the rights and the locks that a failover needs. The server commits each statement
    /// without waiting for this node, so a node that dies during a probe holds up no failover.
    public func probe() throws(StoreError) { try votingOnFailure { try writeProbe() } }

    private func writeProbe() throws(StoreError) {
        try use(attempts: 1) { session in
            let state = try session.ask {}
            if state.hasUnreportedNodes { try session.requireReports() }
            // These two change no row.
            try session.engine.run(
                "INSERT INTO arbiter_configurations "
                    + "(shard, epoch, primary_member, members, sealed, revision) "
                    + "SELECT 0, 0, '', '', 0, 0 FROM DUAL WHERE 1 = 0", [])
            try session.engine.run("UPDATE arbiter_configurations SET epoch = epoch", [])
            // No release reads `place`. It must change, or the server would write nothing.
            let mark = String(UInt32.random(in: 0 ... .max), radix: 16)
            try session.engine.run(
                "UPDATE arbiter_state SET place = ? WHERE id = 1",
                [.text("\(state.place.prefix(200)) probe \(mark)")])
        }
    }
}
