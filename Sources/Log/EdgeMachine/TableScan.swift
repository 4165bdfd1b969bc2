/// A pass over the rows of a `NamedTable` that is spread over many ticks. It is not durable.
///
/// It visits every row that is in the table from its start to its end.
public struct TableScan: Sendable {
    /// The slots that one tick should look at.
    public static let slotsPerTick = 256

    private var next: Int?
    /// When the next tick should continue, by the monotonic clock; `Int64.max` if it is over.
    public private(set) var dueMs = Int64.max

    public init() {}

    public mutating func start() { (next, dueMs) = (0, 0) }

    /// The slots of the next rows; none if they are not due. Each may cause a record, which backups
    /// must apply before later grabs, so the calls are paced.
    public mutating func take<Row>(
        from table: NamedTable<Row>, atMost count: Int = TableScan.slotsPerTick, _ step: ShardStep
    ) -> [Int] {
        guard let first = next, step.monotonicMs >= dueMs else { return [] }
        let end = max(first, min(first + count, table.links.count))
        next = end < table.links.count ? end : nil
        dueMs = next == nil ? .max : step.monotonicMs + 1
        return (first..<end).filter(table.holdsRow)
    }
}
