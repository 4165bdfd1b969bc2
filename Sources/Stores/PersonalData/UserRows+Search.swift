import EdgeLedger
import EdgeMachine
import EdgeStores
import EdgeTypes
import StoreRetention
import Wallets

/// Finds a user's rows through indexes, in the tables that grow with history.
extension UserRows {
    /// Calls `body` with some of the user's rows at a time. It may use the engine.
    func scan(_ personal: PersonalTable, _ body: ([Row]) throws -> Void) throws {
        let (table, names) = (personal.table, Pseudonyms(finding: user))
        var seen: Set<Row> = []
        func take(_ rows: [Row]) throws {
            try body(
                rows.filter {
                    personal.renamed($0, names) != nil
                        && (personal.search == .scan
                            || seen.insert(Array($0.prefix(table.keyColumns))).inserted)
                })
        }
        switch personal.search {
        case .scan: try scan(table, personal.filter(user), take)
        case .indexes:
            for place in personal.places { try take(rows(personal, naming: place)) }
        case .transfers(let column, let indexed):
            for place in personal.places where table.columns[place].name == indexed {
                try take(rows(personal, naming: place))
            }
            try scan(table, byTransferIn: column, take)
        case .eventIndex:
            try scan(table, through: EventUserIndex.index, personal.filter(user), take)
        }
    }

    /// Reads the user's rows that an index has, and then the later rows that pass a filter.
    func scan(
        _ table: Projection.Table, through index: UserIndex, _ filter: SQLCondition,
        _ body: ([Row]) throws -> Void
    ) throws {
        let (entries, rest) = try index.find(user, engine)
        for start in stride(from: 0, to: entries.count, by: 256) {
            let some = SQLChoice("entry_id", entries[start...].prefix(256).map { .integer($0) })
            try body(rows(table, where: some.sql, some.values))
        }
        let inRange = "WHERE entry_id >= ? AND entry_id < ?"
        var open = rest
        while !open.isEmpty {
            let share = SQLValue.integer(Int64(max(1, windowRows / open.count)))
            let ends = try engine.read(
                "SELECT entry_id FROM \(table.name) \(inRange) ORDER BY entry_id LIMIT 1 OFFSET ?",
                each: open.map { $0.bounds + [share] }
            ) { $0.integer(0) }
            let windows = zip(open, ends).map { $0.lowerBound..<($1.first ?? $0.upperBound) }
            let found = try engine.read(
                "\(ProjectedTables.select(table)) \(inRange) AND (\(filter.sql))",
                each: windows.map { $0.bounds + filter.values }
            ) { ProjectedTables.cells(of: $0, in: table) }
            try body(found.flatMap { $0 })
            open = zip(windows, open).map { $0.upperBound..<$1.upperBound }.filter { !$0.isEmpty }
        }
    }

    /// The rows with the user in an indexed column.
    private func rows(_ personal: PersonalTable, naming place: Int) throws -> [Row] {
        let (table, column) = (personal.table, personal.table.columns[place])
        let equals = "`\(column.name)` = ?"
        guard personal.form == .wallet else {
            return try rows(table, where: equals, [.text(user.description)])
        }
        return try prefixes(of: column.name, in: table.name, isText: column.kind == .text).flatMap {
            try rows(table, where: equals, [.text($0 + user.description)])
        }
    }

    /// `user:`, and `user@REGION:` for each region in a column. O(regions × log n).
    ///
    /// MySQL indexes only the beginning of a text, and cannot read such an index in order. So this
    /// takes any value of a range, and then searches on both sides of that value's region.
    private func prefixes(of column: String, in table: String, isText: Bool = false) throws
        -> [String]
    {
        let index = isText ? engine.using(index: "\(table)_by_\(column)") : ""
        let sql =
            "SELECT `\(column)` FROM `\(table)`\(index) WHERE `\(column)` > ? AND `\(column)` < ? "
            + (isText ? "" : "ORDER BY `\(column)` ") + "LIMIT 1"
        func text(_ bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }
        var (regions, others) = (Set<[UInt8]>(), Set<[UInt8]>())
        var ranges = [("user@", "userA")]
        while let (lower, upper) = ranges.popLast() {
            var found: [UInt8]?
            try engine.read(sql, [.text(lower), .text(upper)]) { found = Array($0.bytes(0)) }
            guard let value = found else { continue }
            let region = Array(value.prefix { $0 != UInt8(ascii: ":") })
            if region.count < value.count, regions.insert(region).inserted {
                ranges += [(lower, text(region) + ":"), (text(region) + ";", upper)]
            } else if others.insert(value).inserted {
                // A text may also be something else, such as an email address.
                ranges += [(lower, text(value)), (text(value), upper)]
            }
        }
        return ["user:"] + regions.map { text($0) + ":" }.sorted()
    }

    /// The id of each posting of the user's wallets, under either name.
    private func postingIDs() throws -> [String] {
        var found: [String] = []
        for prefix in try prefixes(of: "wallet", in: "postings") {
            for case let name? in [user, pseudonym] {
                let query = PagedQuery(
                    select: "SELECT transfer FROM postings\(engine.byKey)",
                    key: [("transfer", true)],
                    condition: ("wallet = ?", [.text(prefix + name.description)]))
                try engine.read(query) { found.append($0.text(0)) }
            }
        }
        return found
    }

    /// Reads the rows that share an id with a posting of the user.
    private func scan(
        _ table: Projection.Table, byTransferIn column: String, _ body: ([Row]) throws -> Void
    ) throws {
        let own = try postingIDs().filter { $0 != PeriodExport.openingID }
        // A gift has the first id of its record.
        let ids = Set(table.name == "gifts" ? own.map { $0.dropLast(2) + "01" } : own).sorted()
        var query = PagedQuery(StoreTable(table))
        if table.name == "postings" {
            query.select += engine.using(index: HistoryIndexes.postingsByTransfer)
            (query.key, query.places) = (query.key.reversed(), [1, 0])
        }
        var page: [Row] = []
        func take(_ row: any SQLRow) { page.append(ProjectedTables.cells(of: row, in: table)) }
        func finishPage() throws -> Bool {
            try body(exchange(&page, with: []))
            return true
        }
        for start in stride(from: 0, to: ids.count, by: 1_024) {
            let some = ids[start...].prefix(1_024).map { SQLValue.text(String($0)) }
            try engine.read(query.select, where: column, in: some, take)
            _ = try finishPage()
        }
        // An export that is under way may have taken the user's posting, and not yet this row.
        guard let horizonMs = try ClosedPeriod.read(engine)?.horizonMs else { return }
        query.from = ("\(column) > ?", [.text(PeriodExport.openingID)])
        query.condition = ("\(column) < ?", [.text(TransferID.bound(atMs: horizonMs))])
        try engine.read(query, take, afterPage: finishPage)
    }
}
