import EdgeMachine
import EdgeStores
public import EdgeTypes

/// What the store holds about one user.
public enum UserExport {
    /// An export is built in memory, so it has a limit.
    public static let rowLimit = 500_000

    /// The user has more than `rowLimit` rows.
    public struct TooLarge: Error {}

    /// The tables that an export has.
    package static var tables: [Projection.Table] {
        [UserRows.claims, UserRows.orders, UserRows.payments, UserRows.refunds]
            + PersonalTable.all.filter { $0.form != .event }.map(\.table)
    }

    /// A field for each table, with a map for each row. Events are left out, because they repeat
    /// these rows and name other users. It blocks. O(the user's rows + messages).
    public static func read(_ user: UserName, from store: StoreURL) throws -> [Value.Field] {
        let engine = try store.openForReading()
        defer { engine.close() }
        let source = UserRows(engine: engine, user: user)
        var tables = [
            (UserRows.claims, try source.claims()), (UserRows.orders, try source.orders()),
            (UserRows.payments, try source.ofOrders(UserRows.payments)),
            (UserRows.refunds, try source.ofOrders(UserRows.refunds)),
        ]
        var count = tables.reduce(0) { $0 + $1.1.count }
        let names = Pseudonyms(finding: user)
        for personal in PersonalTable.all where personal.form != .event {
            var found: [UserRows.Row] = []
            try source.scan(personal) { rows in
                // The other side of a transfer is another wallet's row.
                let isPosting = personal.table.name == "postings"
                found += rows.filter { !isPosting || personal.renamed([$0[0]], names) != nil }
                guard count + found.count <= rowLimit else { throw TooLarge() }
            }
            count += found.count
            tables.append((personal.table, found.map { personal.exported($0, to: user) }))
        }
        let exported = try ClosedPeriod.read(engine).map {
            [Value.Field("exported_before", .integer($0.horizonMs))]
        }
        let fields: [Value.Field] = tables.map { table, rows in
            .init(table.name, .array(rows.map { value($0, table) }))
        }
        return fields + (exported ?? [])
    }

    private static func value(_ row: UserRows.Row, _ table: Projection.Table) -> Value {
        .map(
            zip(table.columns, row).map { column, cell in
                .init(
                    column.name,
                    cell.text.map(Value.text) ?? cell.number.map(Value.integer) ?? .null)
            })
    }
}
