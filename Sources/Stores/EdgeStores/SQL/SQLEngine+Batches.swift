import EdgeLedger
import EdgeTypes
import Foundation

extension SQLEngine {
    /// Runs a writing transaction, and then pauses for as long as it took. SQLite's lock is not fair,
    /// so a series of transactions would otherwise keep the reconciler out.
    package func yieldingTransaction(_ body: () throws -> Void) throws {
        let taken = try ContinuousClock().measure { try transaction(.write, body) }
        Thread.sleep(forTimeInterval: min(1, taken / .seconds(1)))
    }
}

extension EntryID {
    /// Every id that an entry of the shard can have.
    package static func all(of shard: ShardID) -> ClosedRange<Int64> {
        of(shard: shard, sequence: 0)...of(shard: shard, sequence: (1 << 48) - 1)
    }
}

/// The condition that a column has one of some values.
package struct SQLChoice {
    package let sql: String
    /// Their number is a power of two, so that few statements are prepared.
    package let values: [SQLValue]

    package init(_ column: String, _ choices: [SQLValue]) {
        var values = choices
        while values.count.nonzeroBitCount != 1 { values.append(choices.last ?? .null) }
        sql = "`\(column)` IN (\(values.map { _ in "?" }.joined(separator: ",")))"
        self.values = values
    }
}
