import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire

/// `RAIN.ENTRIES` and `STOCK.ENTRIES`: their queries of the store, and their reply.
public struct EntriesQuery: Sendable {
    public typealias Row = [Projection.Cell]

    private static let packsPerRead = 64

    private let pool: Projection.Cell
    private let firstID: Int64
    private let count: Int

    static var specs: [CommandSpec] {
        [
            spec("rain", path: "rains", noun: "rain", .rainEntries),
            spec("stock", path: "stock", noun: "SKU", .stockEntries),
        ]
    }

    private static func spec(_ group: String, path: String, noun: String, _ kind: ListenerCommand)
        -> CommandSpec
    {
        var spec = CommandSpec(
            "\(group).entries",
            [
                CommandSpec.Argument("id", .id, help: "The \(noun)'s id.").withRegion(.inID),
                .init(
                    "cursor", .number(0...UInt64(Int64.max)), .option,
                    help: "The cursor of the last page; 0 begins and ends."),
                .init("count", .number(1...1_000), .option, help: "The size of the page (100)."),
            ],
            role: .operator, reply: .page("entries", of: PoolReplies.entry),
            route: .get("/v1/\(path)/{id}/entries"),
            help: "Lists a page of the entries of a \(noun)'s draw, from the store.",
            replyHelp: "`[cursor, entries]`: maps of `user`, `round`, `slice` and `outcome` "
                + "(`entered`, `won` or `passed`), and `salt` once the round is drawn.")
        (spec.protocolVersion, spec.inListener) = (ProtocolVersion.draws, kind)
        return spec
    }

    public init(_ given: CommandArguments, _ family: PoolFamily) {
        pool = PoolKey.of(family, given.name("id")).cell
        firstID = Int64(clamping: given.number("cursor") ?? 0)
        count = Int(given.number("count") ?? 100)
    }

    /// Reads the page and one entry more: each as its id, round, slice, user, outcome and salt.
    public func rows(reading read: (RowQuery) throws -> [Row]) throws -> [Row] {
        var entries = try packedEntries(read)
        for row in try read(query(Projection.drawEntries, from: firstID, limit: count + 1)) {
            entries[row[1].number ?? 0] = Array(row[1...5])
        }
        var salts: [Row: Projection.Cell] = [:]
        return try entries.sorted { $0.key < $1.key }.prefix(count + 1).map { _, entry in
            let place = [entry[1], entry[2]]
            let found = try salts[place] ?? salt(round: entry[1], slice: entry[2], read)
            salts[place] = found
            return entry + [found]
        }
    }

    /// More than `count` entries by id, unless the packs end. An erased user has no rank, and is left out.
    private func packedEntries(_ read: (RowQuery) throws -> [Row]) throws -> [Int64: Row] {
        var (entries, nextID) = ([Int64: Row](), firstID)
        while entries.count <= count {
            let packs = try read(
                query(Projection.drawPacks, from: nextID, limit: Self.packsPerRead))
            for pack in packs where entries.count <= count {
                let (users, lastID) = (UserList.ids(in: pack[4].text ?? ""), pack[1].number ?? 0)
                for (user, id) in zip(
                    users.reversed(), stride(from: lastID, through: firstID, by: -1))
                where !Erasure.isPseudonym(user) {
                    entries[id] = [
                        .integer(id), pack[2], pack[3], .init(utf8: user), .text("entered"),
                    ]
                }
                nextID = lastID + 1
            }
            if packs.count < Self.packsPerRead { break }
        }
        return entries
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

    private func query(_ table: Projection.Table, from id: Int64, limit: Int) -> RowQuery {
        let column = table.columns[1].name
        return RowQuery(
            table, where: [("pool_key", .equal, pool), (column, .atLeast, .integer(id))],
            order: column, isDescending: false, limit: limit)
    }

    public func reply(_ rows: [Row]) -> Value {
        let entries = rows.prefix(count).map { row in
            let fields: [Value.Field] = [
                .init("user", .text(row[3].text ?? "")),
                .init("round", .integer(row[1].number ?? 0)),
                .init("slice", .integer(row[2].number ?? 0)),
                .init("outcome", .text(row[4].text ?? "")),
            ]
            return Value.map(fields + (row[5].text.map { [.init("salt", .text($0))] } ?? []))
        }
        let cursor = rows.count > count ? rows[count][0].number ?? 0 : 0
        return .array([.text(String(cursor)), .array(entries)])
    }
}
