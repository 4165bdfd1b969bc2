import EdgeLedger
import EdgeStores
import EdgeTypes

/// Entries of one shard, some of which may have an event.
///
/// A shard's entries commit in order, together with its watermark. So no event appears later in a
/// range that ends at the watermark.
struct OutboxRange {
    static let condition = "entry_id BETWEEN ? AND ?"

    let shard: ShardID
    let after: UInt64
    let last: UInt64

    var count: Int { Int(last - after) }

    /// The parameters of `condition`.
    var bounds: [SQLValue] {
        [after + 1, last].map { .integer(EntryID.of(shard: shard, sequence: $0)) }
    }

    static func anyOf(_ ranges: [OutboxRange]) -> String {
        ranges.map { _ in condition }.joined(separator: " OR ")
    }
}
