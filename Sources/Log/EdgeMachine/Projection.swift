public import EdgeTypes

/// Turns a domain's records into rows and events of the store, for SQLite and MySQL alike.
///
/// The store writes them in the transaction that moves the shard's watermark, so each record takes
/// effect exactly once.
public struct Projection: Sendable {
    /// A table, and its view `v1_<name>`.
    public struct Table: Sendable {
        public enum Kind: Sendable {
            /// 1 to 64 ASCII characters.
            case id
            /// A user id: up to 128 bytes of UTF-8, compared byte by byte.
            case user
            /// A wallet's name, compared byte by byte.
            case wallet
            /// Up to 64 KB of UTF-8, or null.
            case text
            /// 64 bits, or null.
            case integer
        }

        /// Rows are deleted once they are older than the node's message retention.
        public struct Expiry: Sendable {
            /// The column that holds a row's time. It must be the last one.
            public let column: String
            /// Rows are kept for this long even if the retention is shorter.
            public let leastMs: Int64
            /// True if a row also stays while the store has the pool of its `pool_key`.
            public let staysWithPool: Bool

            public init(_ column: String, leastMs: Int64 = 0, staysWithPool: Bool = false) {
                self.staysWithPool = staysWithPool
                self.column = column
                self.leastMs = leastMs
            }
        }

        public let name: String
        /// The version of the store's schema that creates the table.
        public let schema: Int
        public let columns: [(name: String, kind: Kind)]
        /// The number of columns, from the first, that are the primary key.
        public let keyColumns: Int
        /// The columns of each further index.
        public let indexes: [[String]]
        public let expiry: Expiry?
        /// True if a change adds its cells, which are integers, to those of the row.
        public let isAdditive: Bool

        public init(
            _ name: String, schema: Int, keyColumns: Int = 1,
            _ columns: [(name: String, kind: Kind)], indexes: [[String]] = [],
            expiry: Expiry? = nil, isAdditive: Bool = false
        ) {
            precondition(columns.prefix(keyColumns).allSatisfy { $0.kind != .text })
            precondition(expiry == nil || expiry?.column == columns.last?.name)
            self.name = name
            self.schema = schema
            self.columns = columns
            self.keyColumns = keyColumns
            self.indexes = indexes + (expiry.map { [[$0.column]] } ?? [])
            self.expiry = expiry
            self.isAdditive = isAdditive
        }
    }

    /// Texts are compared by their bytes, as the store compares them.
    public enum Cell: Hashable, Comparable, Sendable {
        case null
        case integer(Int64)
        case text(String)

        public init(utf8 bytes: [UInt8]) { self = .text(String(decoding: bytes, as: UTF8.self)) }

        public var number: Int64? { if case .integer(let value) = self { value } else { nil } }
        public var text: String? { if case .text(let text) = self { text } else { nil } }

        public static func == (left: Cell, right: Cell) -> Bool {
            switch (left, right) {
            case (.null, .null): true
            case (.integer(let left), .integer(let right)): left == right
            case (.text(let left), .text(let right)): order(left, right) == 0
            default: false
            }
        }

        /// The cells of an additive table's row after a change.
        public static func sum(_ row: [Cell], _ change: [Cell]) -> [Cell] {
            zip(row, change).map { .integer(($0.number ?? 0) &+ ($1.number ?? 0)) }
        }

        /// Only cells of one kind have an order.
        public static func < (left: Cell, right: Cell) -> Bool {
            switch (left, right) {
            case (.integer(let left), .integer(let right)): left < right
            case (.text(let left), .text(let right)): order(left, right) < 0
            default: false
            }
        }

        /// Negative if `left` comes first, and 0 if both have the same bytes.
        private static func order(_ left: String, _ right: String) -> Int {
            var (left, right) = (left, right)
            return left.withUTF8 { left in
                right.withUTF8 { right in
                    for index in 0..<min(left.count, right.count) where left[index] != right[index]
                    {
                        return Int(left[index]) - Int(right[index])
                    }
                    return left.count - right.count
                }
            }
        }

        public func hash(into hasher: inout Hasher) {
            guard var text else { return hasher.combine(number) }
            text.withUTF8 { hasher.combine(bytes: UnsafeRawBufferPointer($0)) }
        }
    }

    /// A row that is written or deleted. `cells` has the columns after the key, or is nil to delete.
    public typealias Change = (table: String, key: [Cell], cells: [Cell]?)

    /// What one record makes.
    public struct Output: Sendable {
        public var rows: [Change] = []
        /// `data` is a JSON object. The record's place in the log becomes the event's id.
        public var event: (type: EventType, subject: Text64, data: String)?
        /// True for a record that was restored from the store without the contents of its rows.
        public var isAbridged = false
        /// True if the event is about the claim that is the next entry, and has the same time.
        public var precedesClaim = false

        public init(_ rows: [Change] = [], isAbridged: Bool = false) {
            self.rows = rows
            self.isAbridged = isAbridged
        }
    }

    public let domain: DomainID
    public let tables: [Table]
    /// Gives nil for a record that it cannot read. It must not depend on earlier records.
    public let project: @Sendable (DomainRecord, EntryHeader) -> Output?
    /// As `project`, but it may add rows to the `FlatRows` instead of the output.
    public let write: @Sendable (DomainRecord, EntryHeader, FlatRows) -> Output?
    /// The record as the store's copy of the log keeps it. That copy never expires, so users'
    /// messages are left out of it. Nil if records are kept as they are.
    public let abridge: (@Sendable (DomainRecord) -> DomainRecord)?
    /// False if no record of a type has this event, so that a search for events need not read it.
    public private(set) var mayMake: @Sendable (EventType, _ recordType: UInt8) -> Bool = { _, _ in
        true
    }

    /// Sets `mayMake`. It is worth naming only the types of records that are frequent.
    public func limitingEvents(
        _ mayMake: @escaping @Sendable (EventType, _ recordType: UInt8) -> Bool
    ) -> Projection {
        var projection = self
        projection.mayMake = mayMake
        return projection
    }

    public init(
        domain: DomainID, tables: [Table],
        project: @escaping @Sendable (DomainRecord, EntryHeader) -> Output?,
        abridge: (@Sendable (DomainRecord) -> DomainRecord)? = nil
    ) {
        self.domain = domain
        self.tables = tables
        self.project = project
        self.abridge = abridge
        write = { record, header, _ in project(record, header) }
    }

    /// For a domain with so many rows that they should cost no allocation.
    public init(
        domain: DomainID, tables: [Table],
        write: @escaping @Sendable (DomainRecord, EntryHeader, FlatRows) -> Output?
    ) {
        self.domain = domain
        self.tables = tables
        self.write = write
        abridge = nil
        project = { record, header in
            let flat = FlatRows(tables)
            guard var output = write(record, header, flat) else { return nil }
            output.rows = flat.changes + output.rows
            return output
        }
    }
}

/// Reads rows of a projection's table, with all their columns.
public struct RowQuery: Sendable {
    public enum Relation: String, Sendable {
        case equal = "="
        case below = "<"
        case atLeast = ">="
    }

    public var table: Projection.Table
    public var conditions: [(column: String, relation: Relation, value: Projection.Cell)]
    /// The column by which the rows are sorted.
    public var order: String
    public var isDescending: Bool
    public var limit: Int
    /// The store must have the log up to this entry.
    public var seen: (shard: ShardID, sequence: UInt64)?
    /// A table with the same key. Each row is followed by its `joinedColumns`, or by nulls.
    public var joined: Projection.Table?

    /// The columns that only `joined` has.
    public var joinedColumns: [(name: String, kind: Projection.Table.Kind)] {
        joined?.columns.filter { column in !table.columns.contains { $0.name == column.name } }
            ?? []
    }

    public init(
        _ table: Projection.Table,
        where conditions: [(column: String, relation: Relation, value: Projection.Cell)],
        order: String, isDescending: Bool, limit: Int
    ) {
        self.table = table
        self.conditions = conditions
        self.order = order
        self.isDescending = isDescending
        self.limit = limit
    }
}
