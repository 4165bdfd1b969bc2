public import EdgeReconciler
import EdgeStores

extension MySQLArbiter {
    /// It needs the rights and the locks that a failover needs. The server commits each statement
    /// without waiting for this node, so a node that dies during a probe holds up no failover.
    ///
    /// It changes only row 0 of `arbiter_cluster`, which no release reads. A former primary may run
    /// a probe late, and replication would copy every column of the changed row to its successor.
    public func probe() throws(StoreError) { try votingOnFailure { try writeProbe() } }

    private func writeProbe() throws(StoreError) {
        try use(attempts: 1) { session in
            let state = try session.ask {}
            if state.hasUnreportedNodes { try session.requireReports() }
            let tryInsert = """
                INSERT INTO arbiter_configurations
                (shard, epoch, primary_member, members, sealed, revision)
                SELECT 0, 0, '', '', 0, 0 FROM DUAL WHERE 1 = 0
                """
            let write = """
                INSERT INTO arbiter_cluster (id, name, shards) VALUES (0, ?, 0)
                ON DUPLICATE KEY UPDATE name = VALUES(name)
                """
            // It must differ each time, or the server would write nothing.
            let mark = "probe " + String(UInt32.random(in: 0 ... .max), radix: 16)
            try session.engine.runEach([
                (tryInsert, []), ("UPDATE arbiter_configurations SET epoch = epoch", []),
                ("UPDATE arbiter_state SET id = id WHERE id = 1", []), (write, [.text(mark)]),
            ])
        }
    }
}
