/// The kinds of database to which a part of a declaration applies.
public struct Dialects: OptionSet, Sendable {
    public let rawValue: UInt8

    public init(rawValue: UInt8) { self.rawValue = rawValue }

    public static let sqlite = Dialects(rawValue: 1)
    /// MySQL and MariaDB.
    public static let mysql = Dialects(rawValue: 2)
    public static let all: Dialects = [.sqlite, .mysql]
}

/// A table of the store, declared once for SQLite and MySQL.
///
/// The store derives its migrations and the column lists of its statements from the declaration.
/// What a released schema version creates never changes: a new column names a new version.
public struct StoreTable: Sendable {
    public enum Kind: Sendable {
        /// 64 bits.
        case integer
        /// 32 bits.
        case smallInteger
        /// 0 or 1.
        case flag
        /// An unsigned 64-bit user id. SQLite stores ids above 2^63 − 1 as decimal digits.
        case userNumber
        /// A user id of up to 128 characters, compared byte by byte.
        case userText
        /// A wallet's name, compared byte by byte.
        case wallet
        /// Up to 16 ASCII characters.
        case word
        /// Up to 64 ASCII characters.
        case id
        /// Up to 64 characters that a caller has chosen.
        case label
        /// Up to 191 characters, the most that every MySQL server can index.
        case longLabel
        /// Up to 64 KB.
        case text
        /// Up to 4 GB.
        case longText
        /// Up to 64 KB of ASCII.
        case ascii
        /// Up to 16 MB of ASCII.
        case longASCII
        /// Up to 16 MB of any bytes.
        case blob
    }

    public struct Column: Sendable {
        public let name: String
        public let kind: Kind
        /// The databases that reject a null.
        public let requiredIn: Dialects
        /// The schema version that adds the column; nil if the table is created with it.
        public let schema: Int?
        public let defaultValue: Int64?
        /// The SQL expression of a column that is computed when it is read.
        public let expression: String?
        /// The only values that SQLite accepts, each with the schema version that adds it.
        public let words: KeyValuePairs<String, Int>

        public init(
            _ name: String, _ kind: Kind, requiredIn: Dialects = .all, schema: Int? = nil,
            defaultValue: Int64? = nil, expression: String? = nil,
            words: KeyValuePairs<String, Int> = [:]
        ) {
            precondition(schema == nil || requiredIn.isEmpty || defaultValue != nil)
            self.name = name
            self.kind = kind
            self.requiredIn = requiredIn
            self.schema = schema
            self.defaultValue = defaultValue
            self.expression = expression
            self.words = words
        }

        static func required(_ name: String, _ kind: Kind = .integer) -> Column {
            Column(name, kind)
        }

        static func optional(_ name: String, _ kind: Kind = .integer, schema: Int? = nil) -> Column
        {
            Column(name, kind, requiredIn: [], schema: schema)
        }

        static func computed(_ name: String, _ kind: Kind, as expression: String) -> Column {
            Column(name, kind, requiredIn: [], expression: expression)
        }
    }

    public struct Index: Sendable {
        public let name: String
        public let columns: [String]
        public let isUnique: Bool
        public let dialects: Dialects
        /// The schema version that adds the index; nil if the table is created with it.
        public let schema: Int?
        /// True if SQLite leaves out the rows whose first column is null. MySQL cannot.
        public let omitsNulls: Bool

        public init(
            _ name: String, _ columns: [String], isUnique: Bool = false,
            in dialects: Dialects = .all, schema: Int? = nil, omitsNulls: Bool = false
        ) {
            precondition(schema != nil || !omitsNulls, "only a migration makes such an index")
            self.omitsNulls = omitsNulls
            precondition(schema == nil || !isUnique, "existing rows may not be unique")
            self.schema = schema
            self.name = name
            self.columns = columns
            self.isUnique = isUnique
            self.dialects = dialects
        }
    }

    public let name: String
    /// The schema version that creates the table.
    public let schema: Int
    public let columns: [Column]
    /// The number of columns, from the first, that are the primary key.
    public let keyColumns: Int
    public let indexes: [Index]
    public let dialects: Dialects

    public init(
        _ name: String, schema: Int = 1, keyColumns: Int = 1, in dialects: Dialects = .all,
        _ columns: [Column], indexes: [Index] = []
    ) {
        let versions = columns.map { $0.schema ?? schema }
        precondition(versions == versions.sorted(), "a migration adds columns at the end")
        precondition((1...columns.count).contains(keyColumns))
        self.name = name
        self.schema = schema
        self.columns = columns
        self.keyColumns = keyColumns
        self.indexes = indexes
        self.dialects = dialects
    }

    /// The columns of the primary key.
    public var key: [String] { columns.prefix(keyColumns).map(\.name) }

    /// The columns that are not computed, in the order in which rows are written and read.
    public var storedColumns: [String] { columns.filter { $0.expression == nil }.map(\.name) }
}
