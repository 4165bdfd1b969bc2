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
        /// The word of the key by which the row is being sorted.
        var word: UInt64 = 0
        /// The words of its key that are not compared yet, in `words`.
        var key: Range<UInt32>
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
    /// The keys, as words that sort as the keys do. No key is the beginning of another.
    private var words: [UInt64] = []

    init(_ table: Projection.Table) { self.table = table }

    mutating func removeAll() {
        // A table that a batch leaves alone gives its memory back.
        let isBusy = !rows.isEmpty
        cells.removeAll(keepingCapacity: isBusy)
        bytes.removeAll(keepingCapacity: isBusy)
        rows.removeAll(keepingCapacity: isBusy)
        words.removeAll(keepingCapacity: isBusy)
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
        let firstWord = UInt32(words.count)
        for index in start..<(start + key.count) { appendWords(of: cells[index]) }
        rows.append(
            Row(
                key: firstWord..<UInt32(words.count), start: UInt32(start), isDeleted: others == nil
            ))
    }

    /// Leaves one change for each row: the last one or, in an additive table, the sum. O(n log n).
    mutating func merge() {
        if !rows.isEmpty { merge(rows.indices) }
    }

    /// Sorts rows whose keys agree so far by their next word. Keys often begin alike, and this
    /// reads each word once. The sort is stable, so the changes of a row stay in order.
    private mutating func merge(_ range: Range<Int>) {
        let last = rows[range.upperBound - 1]
        if range.count == 1 || last.key.isEmpty {
            for index in range.dropLast() where table.isAdditive {
                add(rows[index], to: rows[index + 1])
            }
            return last.isDeleted
                ? deleted.append(Int(last.start)) : written.append(Int(last.start))
        }
        for index in range {
            let key = rows[index].key
            rows[index].word = words[Int(key.lowerBound)]
            rows[index].key = (key.lowerBound + 1)..<key.upperBound
        }
        // Sorting a slice of the array itself would copy it.
        rows.withUnsafeMutableBufferPointer { all in
            var part = UnsafeMutableBufferPointer(rebasing: all[range])
            part.sort { $0.word < $1.word }
        }
        var first = range.lowerBound
        for index in range
        where index + 1 == range.upperBound || rows[index + 1].word != rows[index].word {
            merge(first..<(index + 1))
            first = index + 1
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

    private mutating func appendWords(of cell: Cell) {
        switch cell {
        case .null: preconditionFailure("a key has no nulls")
        case .integer(let value): words.append(UInt64(bitPattern: value) ^ (1 << 63))
        case .text(let start, let count):
            var word: UInt64 = 0
            for index in 0..<Int(count) {
                // UTF-8 has no byte 255, so adding 1 frees 0 to mark the end.
                word |= UInt64(bytes[Int(start) + index] + 1) << UInt64(56 - 8 * (index & 7))
                guard index & 7 == 7 else { continue }
                words.append(word)
                word = 0
            }
            words.append(word)
        }
    }
}
