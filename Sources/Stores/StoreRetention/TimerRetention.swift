import EdgeMachine
import EdgeStores
public import EdgeTypes

/// Deletes the rows of one-time timers that have fired long ago.
public enum TimerRetention {
    package static let table = "timers"

    /// When a timer has finished; nil if it will fire again.
    ///
    /// - Parameter cells: its row without the key.
    package static func finishedMs(_ cells: [Projection.Cell]) -> UnixMs? {
        cells[3] == .null ? cells[4].number : nil
    }

    /// Blocks until nothing is left to delete. Several nodes may run it at once.
    ///
    /// - Parameter timeMs: gives the node's time, or nil while nothing may be deleted by age.
    public static func prune(_ store: StoreURL, retentionMs: Int64, timeMs: () -> UnixMs?) throws {
        let reader = try store.openForReading()
        defer { reader.close() }
        var writer: (any SQLEngine)?
        defer { writer?.close() }
        let old = "next_at IS NULL AND last_at < ?"
        while let beforeMs = timeMs().map({ $0 - retentionMs }) {
            var names: [SQLValue] = []
            try reader.read("SELECT name FROM timers WHERE \(old) LIMIT 512", [.integer(beforeMs)])
            {
                names.append(.text($0.text(0)))
            }
            if names.isEmpty { return }
            let engine = try writer ?? store.openForWriting()
            writer = engine
            var deleted = 0
            try engine.yieldingTransaction {
                let horizonMs = max(beforeMs, try StoredTimes(engine)[.deletedBefore(table)] ?? 0)
                try StoredTimes.set(.deletedBefore(table), to: horizonMs, engine)
                let choice = SQLChoice("name", names)
                deleted = try engine.run(
                    "DELETE FROM timers WHERE \(choice.sql) AND \(old)",
                    choice.values + [.integer(beforeMs)])
            }
            if deleted == 0 { return }
        }
    }
}
