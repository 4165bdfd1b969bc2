import EdgeReconciler
import EdgeStores

extension MySQLArbiter {
    /// Rejects a server that could lose decisions in a crash. It needs no tables, and makes none.
    package static func requireDurable(_ engine: MySQLEngine) throws {
        try engine.transaction(.snapshot) {
            let facts = try ServerFacts(queuedOn: engine)
            try engine.flush()
            try facts.requireDurable(engine.address)
        }
    }
}

extension ServerFacts {
    func requireDurable(_ address: MySQLAddress) throws {
        let flush = variables["innodb_flush_log_at_trx_commit"] ?? ""
        guard flush == "1" else { throw StoreError.arbiterNotDurable(address, flush: flush) }
    }
}
