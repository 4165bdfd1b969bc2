public import EdgeTypes

/// Turns a domain's records into rows and events of the store, for SQLite and MySQL alike.
///
/// The store writes them in the transaction that moves the shard's watermark, so each record takes
/// effect exactly once.
public struct Projection: Sendable {
    /// A table, and its view `v1_<name>`. The first column is the primary key.
    public struct Table: Sendable {
        public enum Kind: Sendable {
            /// 1 to 64 ASCII characters.
            case id
            /// Up to 64 KB of UTF-8, or null.
            case text
            /// 64 bits, or null.
            case integer
        }

        public let name: String
        /// The version of the store's schema that creates the table.
        public let schema: Int
        public let columns: [(name: String, kind: Kind)]

        public init(_ name: String, schema: Int, _ columns: [(name: String, kind: Kind)]) {
            precondition(columns.first?.kind == .id)
            self.name = name
            self.schema = schema
            self.columns = columns
        }
    }

    public enum Cell: Hashable, Sendable {
        case null
        case integer(Int64)
        case text(String)
    }

    /// What one record makes.
    public struct Output: Sendable {
        /// Each names a table and a key. `cells` has the other columns, or is nil to delete the row.
        public var rows: [(table: String, key: Text64, cells: [Cell]?)] = []
        /// `data` is a JSON object. The record's place in the log becomes the event's id.
        public var event: (type: String, subject: Text64, data: String)?

        public init() {}
    }

    public let domain: DomainID
    public let tables: [Table]
    /// Gives nil for a record that it cannot read. It must not depend on earlier records.
    public let project: @Sendable (DomainRecord) -> Output?

    public init(
        domain: DomainID, tables: [Table], project: @escaping @Sendable (DomainRecord) -> Output?
    ) {
        self.domain = domain
        self.tables = tables
        self.project = project
    }
}
