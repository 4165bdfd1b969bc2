import EdgeLedger
import EdgeMachine
import EdgeReconciler
import EdgeStores
import EdgeTypes
import StoreRetention

/// The rows that the journal's records make in the tables of domains.
struct ExpectedRows {
    struct Key: Hashable {
        var table: String
        var cells: [Projection.Cell]

        var words: String {
            "\(table) "
                + cells.map { $0.text?.debugDescription ?? "\($0.number ?? 0)" }.joined(
                    separator: " ")
        }
    }

    /// A hash of the row's other cells, the time by which it may expire, and the cells of an additive
    /// row. Nil once it is deleted.
    typealias Row = (hash: Int, timeMs: Int64?, sums: [Projection.Cell])?

    static let additive = Set(ProjectedTables.declared.filter(\.isAdditive).map(\.name))
    /// Tables whose rows never change, by the column of their id, which begins with their time.
    static let dated = ["postings": "transfer", "transfers": "transfer", "gifts": "id"]

    var rows: [Key: Row] = [:]

    mutating func add(_ change: Projection.Change) {
        let key = Key(change)
        guard Self.additive.contains(change.table), var sums = change.cells else {
            // A table whose rows expire has their time in its last column.
            let row: Row = change.cells.map { cells in
                let isTimer = change.table == TimerRetention.table
                let timeMs = isTimer ? TimerRetention.finishedMs(cells) : cells.last?.number
                return (cells.hashValue, timeMs, [])
            }
            rows.updateValue(row, forKey: key)
            return
        }
        if case let row?? = rows[key] { sums = Projection.Cell.sum(row.sums, sums) }
        rows[key] = (sums.hashValue, nil, sums)
    }
}

extension ExpectedRows.Key {
    init(_ change: Projection.Change) { self.init(table: change.table, cells: change.key) }
}

/// The tables of domains: each row must be what the journal's last record for it makes.
///
/// Rows are divided by their keys into parts that fit in memory. The first part is compared while the
/// store is read, and the others wait in spools. So neither side is read twice.
extension AuditPass {
    /// Takes a record of the main pass.
    func gather(_ record: DomainRecord, _ header: EntryHeader) throws {
        guard let output = try Projection.output(of: record, header) else { return }
        if output.isAbridged { hasAbridged = true }
        let isClosed = header.timeMs < closing?.beforeMs ?? .min
        for change in output.rows where !isClosed || ExpectedRows.dated[change.table] == nil {
            try gathered.add(change)
        }
    }

    /// True if the journals name every row that the store may have.
    private var namesAllRows: Bool {
        isComplete && begunAnew.isEmpty && exportedBeforeMs == nil && !hasAbridged
    }

    func compareProjections() throws {
        let parts = 1 + gathered.count / options.projectedAtOnce
        func part(_ key: ExpectedRows.Key) -> Int { Int(key.hashValue.magnitude % UInt(parts)) }
        let spools = (0..<parts).map { _ in (journal: Spool(in: space), store: Spool(in: space)) }
        var expected = ExpectedRows()
        var firstIDs: [String: String] = [:]
        try gathered.drain { [erasures] in
            guard let change = erasures.comparable($0) else { return }
            if ExpectedRows.dated[change.table] != nil, let id = change.key.last?.text {
                firstIDs[change.table] = min(firstIDs[change.table] ?? id, id)
            }
            let number = part(.init(change))
            if number == 0 {
                expected.add(change)
            } else {
                try spools[number].journal.append(change)
            }
        }
        for table in ProjectedTables.declared where !isReadByKey(table) {
            try engine.read(range(of: table, firstID: firstIDs[table.name])) { row in
                guard let (key, hash) = comparable(row, of: table) else { return }
                let number = part(key)
                guard number > 0 else { return compare(hash, key, with: &expected) }
                try spools[number].store.append((key.table, key.cells, [.integer(Int64(hash))]))
            }
        }
        let horizons = try StoredTimes(engine)
        for (number, spool) in spools.enumerated() {
            try spool.journal.drainChanges { expected.add($0) }
            try spool.store.drainChanges {
                compare(Int($0.cells?.first?.number ?? 0), .init($0), with: &expected)
            }
            for table in ProjectedTables.declared where isReadByKey(table) {
                let keys = expected.rows.keys.lazy.filter { $0.table == table.name }.map(\.cells)
                try read(Array(keys), of: table) { row in
                    guard let (key, hash) = comparable(row, of: table), part(key) == number else {
                        return
                    }
                    compare(hash, key, with: &expected)
                }
            }
            try reportMissing(exchange(&expected, with: ExpectedRows()), horizons)
        }
    }

    /// A stored row's key, and the hash of its other cells; nil if it cannot be compared.
    private func comparable(_ row: any SQLRow, of table: Projection.Table) -> (
        ExpectedRows.Key, Int
    )? {
        erasures.comparable(ProjectedTables.cells(of: row, in: table), of: table.name).map {
            let key = ExpectedRows.Key(table: table.name, cells: Array($0[..<table.keyColumns]))
            return (key, Array($0[table.keyColumns...]).hashValue)
        }
    }

    private func reportMissing(_ expected: ExpectedRows, _ horizons: StoredTimes) throws {
        for case (let key, let row?) in expected.rows {
            if let timeMs = row.timeMs, horizons.mayHaveDeleted(from: key.table, timeMs: timeMs) {
                continue
            }
            if try mayBeExported(from: key.table, key: key.cells) { continue }
            report.add(.rowMissing, key.words, "row", expected: "one", found: "none")
        }
    }

    /// Once the books have a closing, rows of which nothing can be said are not even counted.
    private var skipsOldRows: Bool { closing != nil || checkedTimes != nil }

    /// True if only those rows are read that the journals name.
    private func isReadByKey(_ table: Projection.Table) -> Bool {
        skipsOldRows && !namesAllRows && ExpectedRows.dated[table.name] == nil
    }

    /// - Parameter firstID: the least that the journals name in a dated table.
    private func range(of table: Projection.Table, firstID: String?) -> PagedQuery {
        var query = PagedQuery(StoreTable(table))
        guard skipsOldRows, let id = ExpectedRows.dated[table.name] else { return query }
        let first: String = namesAllRows ? closing?.bound ?? "" : firstID ?? "g"
        query.from = ("\(id) >= ?", [.text(first)])
        if table.name == "postings" {
            query.select += engine.using(index: HistoryIndexes.postingsByTransfer)
            (query.key, query.places) = (query.key.reversed(), [1, 0])
        }
        return query
    }

    private func read(
        _ keys: [[Projection.Cell]], of table: Projection.Table, _ row: (any SQLRow) throws -> Void
    ) throws {
        let query = PagedQuery(StoreTable(table))
        let term = "(" + query.key.map { "\($0.column) = ?" }.joined(separator: " AND ") + ")"
        for start in stride(from: 0, to: keys.count, by: 128) {
            let some = keys[start...].prefix(128)
            try engine.read(
                "\(query.select)\(engine.byKey) WHERE "
                    + some.map { _ in term }.joined(separator: " OR "),
                some.flatMap { $0.map { SQLValue($0) } }, row)
        }
    }

    private func compare(_ hash: Int, _ key: ExpectedRows.Key, with expected: inout ExpectedRows) {
        let isWhole = namesAllRows
        switch expected.rows.removeValue(forKey: key) {
        case nil where !isWhole: report.beyondJournal += 1
        case nil, .some(nil):
            report.add(.rowExtra, key.words, "row", expected: "none", found: "one")
        case _ where !isWhole && ExpectedRows.additive.contains(key.table):
            report.beyondJournal += 1
        case .some(let row?):
            report.projectedRows += 1
            guard row.hash != hash else { return }
            report.add(
                .rowDiffers, key.words, "contents", expected: "the journal's", found: "others")
        }
    }
}
