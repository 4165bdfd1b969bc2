import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import JSON

extension Projection {
    /// The best entries of each round, with their outcomes.
    ///
    /// The id is a `StoredEntryID`. In a draw that keeps only its best entries, it is the `EntryID` of
    /// the entry's record.
    static let drawEntries = Table(
        "draw_entries", schema: 17, keyColumns: 2,
        [
            ("pool_key", .integer), ("id", .integer), ("round", .integer), ("slice", .integer),
            ("entrant", .user), ("outcome", .id), ("changed_at", .integer),
        ], expiry: .init("changed_at", staysWithPool: true))

    /// All entries, with a row for each batch. The entrants' ids count up to `last_id`.
    static let drawPacks = Table(
        "draw_packs", schema: 18, keyColumns: 2,
        [
            ("pool_key", .integer), ("last_id", .integer), ("round", .integer), ("slice", .integer),
            ("entrants", .text), ("entered_at", .integer),
        ], expiry: .init("entered_at", staysWithPool: true))

    static let drawSalts = Table(
        "draw_salts", schema: 18, keyColumns: 3,
        [
            ("pool_key", .integer), ("round", .integer), ("slice", .integer), ("salt", .id),
            ("drawn_at", .integer),
        ], expiry: .init("drawn_at", staysWithPool: true))

    /// The id is a `DrawLot.rowID`; for a share without a lot, the `EntryID` of its record.
    static let drawShares = Table(
        "draw_shares", schema: 18, keyColumns: 2,
        [
            ("pool_key", .integer), ("id", .integer), ("round", .integer), ("slice", .integer),
            ("eligible", .integer), ("units", .integer), ("shared_at", .integer),
        ], expiry: .init("shared_at", staysWithPool: true))

    private static let rainPrizes = Table(
        "rain_prizes", schema: 17, keyColumns: 2,
        [
            ("rain", .id), ("packet", .integer), ("winner", .user), ("prize", .text),
            ("fen", .integer), ("won_at", .integer),
        ], indexes: [["winner"]])

    public static let draws = Projection(
        domain: PoolRecord.domain,
        tables: [drawEntries, rainPrizes, drawPacks, drawSalts, drawShares], project: projectDraw)

    private static func projectDraw(_ record: DomainRecord, _ header: EntryHeader) -> Output? {
        switch PoolRecord(record) {
        case .entered(let round, _, _, _, let entrant):
            Output([entry(round, entrant, sequence: header.sequence, "entered", header)])
        case .entries(let round, let pack): Output([row(of: pack, round, header)])
        case .shortlisted(let round, let entrants, _):
            Output(entrants.map { entry(round, $0, sequence: $0.sequence, "entered", header) })
        case .drawn(let round, let entrant, let hasWon):
            Output([
                entry(round, entrant, sequence: entrant.sequence, hasWon ? "won" : "passed", header)
            ])
        case .sliceAdvanced(let pool, let slice, let progress) where progress.phase == .drawing:
            salt(progress.salt, RoundName(pool: pool, slice: slice, number: progress.round), header)
        case .shared(let round, let eligible, let units, let lot):
            Output([
                row(
                    drawShares, round,
                    id: lot?.rowID(of: round.slice)
                        ?? EntryID.of(shard: header.shard, sequence: header.sequence),
                    [.integer(eligible), .integer(units)], header)
            ])
        case .prize(let grant): prize(grant, header)
        case .settled(let totals): settled(totals)
        case .some: Output()
        case nil: nil
        }
    }

    private static func row(
        _ table: Table, _ round: RoundName, id: Int64, _ cells: [Cell], _ header: EntryHeader
    ) -> Change {
        (
            table.name, [round.pool.cell, .integer(id)],
            round.cells + cells + [.integer(header.timeMs)]
        )
    }

    private static func row(of pack: EntryPack, _ round: RoundName, _ header: EntryHeader) -> Change
    {
        let lastID = StoredEntryID.of(round, position: pack.first + pack.count - 1)
        return row(drawPacks, round, id: lastID, [.text(UserList(pack.names).text)], header)
    }

    private static func entry(
        _ round: RoundName, _ entrant: Entrant, sequence: UInt64, _ outcome: String,
        _ header: EntryHeader
    ) -> Change {
        let id =
            entrant.position.map { StoredEntryID.of(round, position: $0) }
            ?? EntryID.of(shard: header.shard, sequence: sequence)
        return row(
            drawEntries, round, id: id, [.text(entrant.name.description), .text(outcome)], header)
    }

    private static func salt(_ salt: Bits256, _ round: RoundName, _ header: EntryHeader) -> Output {
        let cells: [Cell] = [.text(salt.hex), .integer(header.timeMs)]
        return Output([(drawSalts.name, [round.pool.cell] + round.cells, cells)])
    }

    private static func settled(_ totals: PoolTotals) -> Output {
        var output = Output()
        output.event = totals.event
        return output
    }

    private static func prize(_ grant: PrizeGrant, _ header: EntryHeader) -> Output {
        let (rain, user) = (grant.rain.description, grant.winner.name.description)
        let key: [Cell] = [.text(rain), .integer(grant.packet)]
        let cells: [Cell] = [
            .text(user), .text(grant.prize), .integer(grant.fen), .integer(header.timeMs),
        ]
        let data = JSONObject.make {
            $0.add("rain", rain)
            $0.add("user", user)
            $0.add("packet", grant.packet)
            $0.add("fen", grant.fen)
            $0.add("prize", grant.prize)
        }
        var output = Output([(rainPrizes.name, key, cells)])
        output.event = (.rainPrize, grant.rain, String(decoding: data, as: UTF8.self))
        output.precedesClaim = true
        return output
    }
}

/// Orders a pool's entries by round (20 bits), slice (15 bits) and arrival (28 bits).
private enum StoredEntryID {
    static func of(_ round: RoundName, position: Int) -> Int64 {
        ((round.number + 1) << 43) | (Int64(round.slice) << 28) | Int64(position)
    }
}

extension PoolKey {
    var cell: Projection.Cell { .integer(Int64(bitPattern: rawValue)) }
}

extension RoundName {
    /// The columns `round`, which counts from 1, and `slice`.
    fileprivate var cells: [Projection.Cell] { [.integer(number + 1), .integer(Int64(slice))] }
}
