/// The `cursor` and `limit` of a list that is ordered by id.
struct Paging: Sendable {
    /// One page: `next` is the cursor of the following one, and is absent on the last.
    struct Page<Item: Encodable & Sendable>: Encodable, Sendable {
        let items: [Item]
        let next: Int64?
    }

    let cursor: Int64?
    let limit: Int

    init(cursor: Int64?, limit: Int) {
        self.cursor = cursor
        self.limit = limit
    }

    init(_ call: Call) throws {
        cursor = try call.query("cursor").optional?.id()
        limit = Int(try call.query("limit").optional?.integer(1...100) ?? 20)
    }

    /// The last condition of a WHERE clause, with the order and the limit.
    var newestFirst: SQL { "id < \(cursor ?? Int64.max) ORDER BY id DESC LIMIT \(limit + 1)" }
    var oldestFirst: SQL { "id > \(cursor ?? 0) ORDER BY id LIMIT \(limit + 1)" }

    func page<Item>(of rows: [Row], _ item: (Row) throws -> Item) rethrows -> Page<Item> {
        Page(
            items: try rows.prefix(limit).map(item),
            next: rows.count > limit ? rows[limit - 1].integer("id") : nil)
    }
}
