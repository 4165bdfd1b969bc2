public import EdgeReconciler
import EdgeStores

extension MySQLArbiter {
    /// The write is one statement on the row that every change locks. The server commits it without
    /// waiting for this node, so a node that dies during a probe holds up no failover.
    public func probe() throws(StoreError) {
        try use(attempts: 1) { session in
            let state = try session.ask {}
            if state.generation > 0 {
                try session.requireReports(state)
            }
            // No release reads `place`. It must change, or the server would write nothing.
            let mark = String(UInt32.random(in: 0 ... .max), radix: 16)
            try session.engine.run(
                "UPDATE arbiter_state SET place = ? WHERE id = 1",
                [.text("\(state.place.prefix(200)) probe \(mark)")])
        }
    }
}
