import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire

/// A page of a draw's entries or shares in the store. A row begins with its id, round and slice.
struct DrawPage: Sendable {
    typealias Row = [Projection.Cell]

    private let pool: Projection.Cell
    let firstID: Int64
    let count: Int

    /// The commands that list these rows of a rain and of a SKU.
    static func specs(
        _ list: String, of item: ReplyType, rain: ListenerCommand, stock: ListenerCommand,
        fields: String
    ) -> [CommandSpec] {
        [("rain", "rains", "rain", rain), ("stock", "stock", "SKU", stock)].map {
            group, path, noun, kind in
            var spec = CommandSpec(
                "\(group).\(list)",
                [
                    CommandSpec.Argument("id", .id, help: "The \(noun)'s id.").withRegion(.inID),
                    .init(
                        "cursor", .number(0...UInt64(Int64.max)), .option,
                        help: "The cursor of the last page; 0 begins and ends."),
                    .init(
                        "count", .number(1...1_000), .option, help: "The size of the page (100)."),
                ],
                role: .operator, reply: .page(list, of: item),
                route: .get("/v1/\(path)/{id}/\(list)"),
                help: "Lists a page of the \(list) of a \(noun)'s draw, from the store.",
                replyHelp: "`[cursor, \(list)]`: maps of \(fields)")
            spec.inListener = kind
            return spec
        }
    }

    init(_ given: CommandArguments, _ family: PoolFamily) {
        pool = PoolKey.of(family, given.name("id")).cell
        firstID = Int64(clamping: given.number("cursor") ?? 0)
        count = Int(given.number("count") ?? 100)
    }

    /// Ends each row with its round's salt, or with null.
    func addingSalts(to rows: [Row], _ read: (RowQuery) throws -> [Row]) throws -> [Row] {
        var salts: [Row: Projection.Cell] = [:]
        return try rows.map { row in
            let place = [row[1], row[2]]
            let found = try salts[place] ?? salt(round: row[1], slice: row[2], read)
            salts[place] = found
            return row + [found]
        }
    }

    private func salt(
        round: Projection.Cell, slice: Projection.Cell, _ read: (RowQuery) throws -> [Row]
    ) throws -> Projection.Cell {
        let query = RowQuery(
            Projection.drawSalts,
            where: [
                ("pool_key", .equal, pool), ("round", .equal, round), ("slice", .equal, slice),
            ],
            order: "slice", isDescending: false, limit: 1)
        return try read(query).first?[3] ?? .null
    }

    func query(_ table: Projection.Table, from id: Int64, limit: Int) -> RowQuery {
        let column = table.columns[1].name
        return RowQuery(
            table, where: [("pool_key", .equal, pool), (column, .atLeast, .integer(id))],
            order: column, isDescending: false, limit: limit)
    }

    /// - Parameter rows: the page with its salts, and one row more if there is one.
    func reply(_ rows: [Row], fields: (Row) -> [Value.Field]) -> Value {
        let items = rows.prefix(count).map { row in
            Value.map(fields(row) + (row.last?.text.map { [.init("salt", .text($0))] } ?? []))
        }
        let cursor = rows.count > count ? rows[count][0].number ?? 0 : 0
        return .array([.text(String(cursor)), .array(items)])
    }
}
