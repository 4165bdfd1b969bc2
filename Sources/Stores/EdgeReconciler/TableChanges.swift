public import EdgeMachine

/// What a batch changes in one table of a projection. It is held flat, so that a row costs no
/// allocation, and sorting follows no references.
public struct TableChanges {
    /// A value, whose text is a range of `bytes`.
    public enum Cell {
        case null
        case integer(Int64)
        case text(start: UInt32, count: UInt32)
    }

    private struct Row {
        /// The first 16 bytes of the key, which decide most comparisons.
        var prefix: (UInt64, UInt64)
        var start: UInt32
        var isDeleted: Bool
    }

    public let table: Projection.Table
    /// The cells of all rows, in the order of the table's columns. A deleted row has only its key.
    public private(set) var cells: [Cell] = []
    public private(set) var bytes: [UInt8] = []
    /// After `merge`: where the rows to write, and those to delete, begin in `cells`. In key order.
    public private(set) var written: [Int] = []
    public private(set) var deleted: [Int] = []
    private var rows: [Row] = []

    init(_ table: Projection.Table) { self.table = table }

    mutating func removeAll() {
        // A table that a batch leaves alone gives its memory back.
        let isBusy = !rows.isEmpty
        cells.removeAll(keepingCapacity: isBusy)
        bytes.removeAll(keepingCapacity: isBusy)
        rows.removeAll(keepingCapacity: isBusy)
        (written, deleted) = ([], [])
    }

    /// - Parameter others: the columns after the key; nil to delete the row.
    mutating func append(key: [Projection.Cell], _ others: [Projection.Cell]?) {
        let start = cells.count
        precondition(key.count == table.keyColumns)
        for cell in key { append(cell) }
        if let others {
            precondition(key.count + others.count == table.columns.count)
            for cell in others { append(cell) }
        }
        rows.append(
            Row(prefix: prefix(of: cells[start]), start: UInt32(start), isDeleted: others == nil))
    }

    /// Leaves one change for each row: the last one or, in an additive table, the sum. O(n log n).
    mutating func merge() {
        // The sort is stable, so the changes of a row stay in order.
        let sorted = rows.sorted {
            $0.prefix == $1.prefix ? order($0, $1) < 0 : $0.prefix < $1.prefix
        }
        for (place, row) in sorted.enumerated() {
            if place + 1 < sorted.count, case let next = sorted[place + 1],
                next.prefix == row.prefix, order(row, next) == 0
            {
                if table.isAdditive { add(row, to: next) }
            } else if row.isDeleted {
                deleted.append(Int(row.start))
            } else {
                written.append(Int(row.start))
            }
        }
    }

    /// The cell at an index of `cells`, with its text.
    public func value(at index: Int) -> Projection.Cell {
        switch cells[index] {
        case .null: .null
        case .integer(let value): .integer(value)
        case .text(let start, let count):
            .text(String(decoding: bytes[Int(start)..<Int(start + count)], as: UTF8.self))
        }
    }

    private mutating func append(_ cell: Projection.Cell) {
        switch cell {
        case .null: cells.append(.null)
        case .integer(let value): cells.append(.integer(value))
        case .text(var text):
            text.withUTF8 {
                cells.append(.text(start: UInt32(bytes.count), count: UInt32($0.count)))
                bytes.append(contentsOf: $0)
            }
        }
    }

    private mutating func add(_ row: Row, to next: Row) {
        guard !row.isDeleted, !next.isDeleted else { return }
        for column in table.keyColumns..<table.columns.count {
            guard case .integer(let earlier) = cells[Int(row.start) + column],
                case .integer(let later) = cells[Int(next.start) + column]
            else { preconditionFailure("an additive table holds integers") }
            cells[Int(next.start) + column] = .integer(earlier &+ later)
        }
    }

    private func prefix(of cell: Cell) -> (UInt64, UInt64) {
        switch cell {
        case .null: return (0, 0)
        case .integer(let value): return (UInt64(bitPattern: value) ^ (1 << 63), 0)
        case .text(let start, let count):
            var (high, low): (UInt64, UInt64) = (0, 0)
            for index in 0..<min(Int(count), 16) {
                let bits = UInt64(bytes[Int(start) + index]) << UInt64(56 - 8 * (index & 7))
                if index < 8 { high |= bits } else { low |= bits }
            }
            return (high, low)
        }
    }

    /// Negative if the left key comes first, and 0 if both are equal. Texts compare by their bytes.
    private func order(_ left: Row, _ right: Row) -> Int {
        for column in 0..<table.keyColumns {
            switch (cells[Int(left.start) + column], cells[Int(right.start) + column]) {
            case (.integer(let one), .integer(let other)):
                if one != other { return one < other ? -1 : 1 }
            case (.text(let one, let count), .text(let other, let otherCount)):
                // The prefixes are equal.
                var index = column == 0 ? 16 : 0
                while index < Int(min(count, otherCount)) {
                    let difference = Int(bytes[Int(one) + index]) - Int(bytes[Int(other) + index])
                    if difference != 0 { return difference }
                    index += 1
                }
                if count != otherCount { return Int(count) - Int(otherCount) }
            default: preconditionFailure("a key's column holds either integers or texts")
            }
        }
        return 0
    }
}
