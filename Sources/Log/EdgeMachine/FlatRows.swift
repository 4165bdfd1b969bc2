public import EdgeMemory
public import EdgeTypes

/// Rows of many tables in reused buffers, so that a row costs no allocation.
///
/// A text is stored once, and any number of cells may refer to it. Used from one thread at a time.
public final class FlatRows {
    /// A value, whose text is a range of `bytes`.
    public enum Cell {
        case null
        case integer(Int64)
        case text(start: UInt32, count: UInt32)
    }

    public struct Row {
        /// Its table's place in `tables`.
        public let table: UInt16
        /// A deleted row has only the cells of its key.
        public let isDeleted: Bool
        /// The place of its first cell in `cells`.
        public let start: UInt32
    }

    public let tables: [Projection.Table]
    /// The types of events that would be dropped, so that a projection need not make them.
    public let skippedEvents: [EventType]
    /// In the order in which they were added.
    public private(set) var rows: [Row] = []
    @usableFromInline var storedCells: [Cell] = []
    @usableFromInline var texts = ByteSink(capacity: 512)
    /// The tables that were named so far, by the address of the name.
    private var places: [(name: UnsafePointer<UInt8>, table: UInt16, columns: Int)] = []

    public init(_ tables: [Projection.Table], skippedEvents: [EventType] = []) {
        self.tables = tables
        self.skippedEvents = skippedEvents
    }

    @inlinable public var cells: [Cell] { storedCells }
    /// Valid until the next change.
    @inlinable public var bytes: UnsafeRawBufferPointer { texts.bytes }

    /// Keeps the memory for the next rows, unless most of it was unused.
    public func removeAll() {
        let isBusy = storedCells.capacity < 1 << 16 || storedCells.count > storedCells.capacity / 16
        rows.removeAll(keepingCapacity: isBusy)
        storedCells.removeAll(keepingCapacity: isBusy)
        if isBusy { texts.removeAll() } else { texts = ByteSink() }
    }

    // MARK: Texts

    /// - Parameter write: writes at most `capacity` bytes of UTF-8, and returns how many.
    @inlinable @inline(__always)
    public func text(capacity: Int, _ write: (UnsafeMutableRawBufferPointer) -> Int) -> Cell {
        let start = texts.count
        let count = write(texts.extend(by: capacity))
        texts.truncate(to: start + count)
        return .text(start: UInt32(start), count: UInt32(count))
    }

    /// Bytes that are not UTF-8 are replaced, as by `Projection.Cell(utf8:)`.
    public func text(utf8 bytes: UnsafeRawBufferPointer) -> Cell {
        UserText.isUTF8(bytes)
            ? text(valid: bytes) : text(String(decoding: bytes, as: UTF8.self))
    }

    public func text(_ value: String) -> Cell {
        var value = value
        return value.withUTF8 { text(valid: UnsafeRawBufferPointer($0)) }
    }

    public func text(_ value: Text64) -> Cell { value.withBytes { text(utf8: $0) } }

    public func text(_ wallet: WalletName) -> Cell {
        text(capacity: WalletName.textCapacity) { wallet.write(into: $0) }
    }

    private func text(valid bytes: UnsafeRawBufferPointer) -> Cell {
        text(capacity: bytes.count) {
            $0.copyMemory(from: bytes)
            return bytes.count
        }
    }

    // MARK: Rows

    /// Writes a row, given with all of its table's columns.
    @inlinable
    public func add<let columns: Int>(_ table: StaticString, _ cells: InlineArray<columns, Cell>) {
        begin(table, columns: columns)
        for index in cells.indices { storedCells.append(cells[index]) }
    }

    @usableFromInline
    func begin(_ name: StaticString, columns: Int) {
        var index = 0
        while index < places.count, places[index].name != name.utf8Start { index += 1 }
        if index == places.count {
            let table = place(of: name.description)
            places.append((name.utf8Start, UInt16(table), tables[table].columns.count))
        }
        precondition(columns == places[index].columns, "a value for every column")
        rows.append(
            Row(table: places[index].table, isDeleted: false, start: UInt32(storedCells.count)))
    }

    /// Writes or deletes a row.
    public func add(_ change: Projection.Change) {
        let table = place(of: change.table)
        let start = UInt32(storedCells.count)
        precondition(change.key.count == tables[table].keyColumns)
        for cell in change.key { append(cell) }
        if let others = change.cells {
            precondition(change.key.count + others.count == tables[table].columns.count)
            for cell in others { append(cell) }
        }
        rows.append(Row(table: UInt16(table), isDeleted: change.cells == nil, start: start))
    }

    private func append(_ cell: Projection.Cell) {
        switch cell {
        case .null: storedCells.append(.null)
        case .integer(let value): storedCells.append(.integer(value))
        case .text(let value): storedCells.append(text(value))
        }
    }

    private func place(of name: String) -> Int {
        // Comparing lengths first spares most comparisons of strings.
        let length = name.utf8.count
        for index in tables.indices.reversed()
        where tables[index].name.utf8.count == length && tables[index].name == name {
            return index
        }
        preconditionFailure("no projection declares the table \(name)")
    }

    /// Adds the integer at one index of `cells` to the one at another.
    @inlinable
    public func add(cell source: Int, to target: Int) {
        guard case .integer(let earlier) = storedCells[source],
            case .integer(let later) = storedCells[target]
        else { preconditionFailure("an additive table holds integers") }
        storedCells[target] = .integer(earlier &+ later)
    }

    // MARK: Reading

    /// The cell at an index of `cells`, with its text.
    public func value(at index: Int) -> Projection.Cell {
        switch storedCells[index] {
        case .null: return .null
        case .integer(let value): return .integer(value)
        case .text(let start, let count):
            let text = UnsafeRawBufferPointer(rebasing: bytes[Int(start)..<Int(start + count)])
            return .text(String(decoding: text, as: UTF8.self))
        }
    }

    /// All rows, as values of their own.
    public var changes: [Projection.Change] {
        rows.map { row in
            let (table, start) = (tables[Int(row.table)], Int(row.start))
            let key = start..<(start + table.keyColumns)
            let others = key.upperBound..<(start + table.columns.count)
            return (table.name, key.map(value), row.isDeleted ? nil : others.map(value))
        }
    }
}
