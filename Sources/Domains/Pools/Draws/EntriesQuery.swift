import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire

/// `RAIN.ENTRIES` and `STOCK.ENTRIES`: their queries of the store, and their reply.
public struct EntriesQuery: Sendable {
    public typealias Row = [Projection.Cell]

    private static let packsPerRead = 64

    private let page: DrawPage

    static var specs: [CommandSpec] {
        DrawPage.specs(
            "entries", of: PoolReplies.entry, rain: .rainEntries, stock: .stockEntries,
            fields: "`user`, `round`, `slice` and `outcome` (`entered`, `won` or `passed`), "
                + "and `salt` once the round is drawn.")
    }

    public init(_ given: CommandArguments, _ family: PoolFamily) { page = DrawPage(given, family) }

    /// Reads the page and one entry more: each as its id, round, slice, user, outcome and salt.
    public func rows(reading read: (RowQuery) throws -> [Row]) throws -> [Row] {
        var entries = try packedEntries(read)
        for row in try read(
            page.query(Projection.drawEntries, from: page.firstID, limit: page.count + 1))
        {
            entries[row[1].number ?? 0] = Array(row[1...5])
        }
        let first = entries.sorted { $0.key < $1.key }.prefix(page.count + 1)
        return try page.addingSalts(to: first.map(\.value), read)
    }

    /// More than `count` entries by id, unless the packs end. An erased user has no rank, and is left out.
    private func packedEntries(_ read: (RowQuery) throws -> [Row]) throws -> [Int64: Row] {
        var (entries, nextID) = ([Int64: Row](), page.firstID)
        while entries.count <= page.count {
            let packs = try read(
                page.query(Projection.drawPacks, from: nextID, limit: Self.packsPerRead))
            for pack in packs where entries.count <= page.count {
                let (users, lastID) = (UserList.ids(in: pack[4].text ?? ""), pack[1].number ?? 0)
                for (user, id) in zip(
                    users.reversed(), stride(from: lastID, through: page.firstID, by: -1))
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

    public func reply(_ rows: [Row]) -> Value {
        page.reply(rows) { row in
            [
                .init("user", .text(row[3].text ?? "")),
                .init("round", .integer(row[1].number ?? 0)),
                .init("slice", .integer(row[2].number ?? 0)),
                .init("outcome", .text(row[4].text ?? "")),
            ]
        }
    }
}
