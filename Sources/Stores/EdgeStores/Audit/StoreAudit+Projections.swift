import EdgeLedger
import EdgeMachine
import EdgeReconciler
import EdgeTypes

/// The tables of domains: each row must be what the journal's last record for it makes.
extension AuditPass {
    private struct RowKey: Hashable {
        var table: String
        var cells: [Projection.Cell]

        var words: String {
            "\(table) "
                + cells.map { $0.text?.debugDescription ?? "\($0.number ?? 0)" }.joined(
                    separator: " ")
        }
    }

    /// A hash of the row's other cells, its last cell if that is a number, and the cells of an
    /// additive row. Nil once it is deleted.
    private typealias Expected = (hash: Int, lastNumber: Int64?, sums: [Projection.Cell])?

    private static let additive = Set(ProjectedTables.declared.filter(\.isAdditive).map(\.name))

    func compareProjections(_ progress: (Int64) -> Void) throws {
        let horizons = try StoredTimes(engine)
        let parts = 1 + records / options.projectedAtOnce
        for part in 0..<parts {
            func isInPart(_ key: RowKey) -> Bool {
                parts == 1 || key.hashValue.magnitude % UInt(parts) == part
            }
            var (expected, isWhole) = try expectedRows(progress, where: isInPart)
            for table in ProjectedTables.declared {
                try engine.read(ProjectedTables.select(table), []) { row in
                    let stored = ProjectedTables.cells(of: row, in: table)
                    guard let cells = erasures.comparable(stored, of: table.name) else { return }
                    let key = RowKey(table: table.name, cells: Array(cells[..<table.keyColumns]))
                    guard isInPart(key) else { return }
                    compare(
                        Array(cells[table.keyColumns...]), key, expected.removeValue(forKey: key),
                        isWhole)
                }
            }
            for case (let key, let row?) in expected {
                // A table whose rows expire has their time in its last column.
                if let timeMs = row.lastNumber,
                    horizons.mayHaveDeleted(from: key.table, timeMs: timeMs)
                {
                    continue
                }
                if try mayBeExported(from: key.table, key: key.cells) { continue }
                report.add(.rowMissing, key.words, "row", expected: "one", found: "none")
            }
        }
    }

    private func compare(
        _ cells: [Projection.Cell], _ key: RowKey, _ known: Expected?, _ isWhole: Bool
    ) {
        switch known {
        case nil where !isWhole: report.beyondJournal += 1
        case nil, .some(nil):
            report.add(.rowExtra, key.words, "row", expected: "none", found: "one")
        case _ where !isWhole && Self.additive.contains(key.table): report.beyondJournal += 1
        case .some(let row?):
            report.projectedRows += 1
            guard row.hash != cells.hashValue else { return }
            report.add(
                .rowDiffers, key.words, "contents", expected: "the journal's", found: "others")
        }
    }

    /// - Returns: the rows, and whether the journal names every row that the store may have.
    private func expectedRows(
        _ progress: (Int64) -> Void, where isInPart: (RowKey) -> Bool
    ) throws -> (rows: [RowKey: Expected], isWhole: Bool) {
        var rows: [RowKey: Expected] = [:]
        var isWhole = isComplete && begunAnew.isEmpty && exportedBeforeMs == nil
        guard records > 0 else { return (rows, isWhole) }
        _ = try readJournal(progress) { batch in
            for other in batch.others where isCompared(other.header) {
                guard case .record(let record) = other.entry,
                    let output = try Projection.output(of: record, other.header)
                else { continue }
                if output.isAbridged { isWhole = false }
                for change in output.rows.compactMap({ erasures.comparable($0) }) {
                    let key = RowKey(table: change.table, cells: change.key)
                    guard isInPart(key) else { continue }
                    guard Self.additive.contains(change.table), var sums = change.cells else {
                        rows.updateValue(
                            change.cells.map { ($0.hashValue, $0.last?.number, []) }, forKey: key)
                        continue
                    }
                    if case let row?? = rows[key] { sums = Projection.Cell.sum(row.sums, sums) }
                    rows[key] = (sums.hashValue, nil, sums)
                }
            }
        }
        return (rows, isWhole)
    }
}
