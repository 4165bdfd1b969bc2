/// A view of the store, which finance and other services read.
public struct StoreView: Sendable {
    public let name: String
    /// The schema version that creates the view, followed by those that replace it.
    public let schemas: [Int]
    /// The view's query in one dialect, as of a schema version.
    public let query: @Sendable (_ dialect: Dialects, _ schema: Int) -> String

    public init(
        _ name: String, schemas: [Int], query: @escaping @Sendable (Dialects, Int) -> String
    ) {
        precondition(!schemas.isEmpty)
        self.name = name
        self.schemas = schemas
        self.query = query
    }

    /// The placeholder for the character set of ids, which the store fills in for its server.
    public static let asciiCharset = "{ascii}"

    /// SQL for a computed column of ASCII text.
    ///
    /// In MySQL, it would keep the collation of the session that created the view, and a reader
    /// with another collation could not compare it.
    public static func asciiText(_ sql: String, _ dialect: Dialects) -> String {
        dialect == .mysql ? "CONVERT(\(sql) USING \(asciiCharset))" : sql
    }
}
