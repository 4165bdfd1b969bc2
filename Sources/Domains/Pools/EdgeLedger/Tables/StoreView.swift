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
}
