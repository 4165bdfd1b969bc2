import EdgeJournal
import EdgeMachine
import EdgeMemory
import EdgeReconciler
import EdgeStores
import EdgeTypes
import EdgeWire

/// What an audit keeps in spools. Each holds either entries or changes.
extension Spool {
    func append(_ header: EntryHeader, _ entry: Entry) throws {
        try append { JournalCodec.encode(entry, header: header, into: &$0) }
    }

    func drainEntries(_ body: (EntryHeader, Entry) throws -> Void) throws {
        try drain { frames in
            var offset = 0
            while offset < frames.count {
                guard let frame = try? JournalFrame.parse(frames, at: offset),
                    let entry = try? frame.entry()
                else { throw StoreError.io("the audit's temporary file is damaged") }
                try body(frame.header, entry)
                offset += frame.length
            }
        }
    }

    private static let places = Dictionary(
        uniqueKeysWithValues: ProjectedTables.declared.enumerated().map { ($1.name, $0) })
    /// These stand where a text has its length, and a list of cells its count.
    private static let null: Int32 = -1
    private static let integer: Int32 = -2

    func append(_ change: Projection.Change) throws {
        guard let table = Self.places[change.table] else {
            preconditionFailure("no projection declares the table \(change.table)")
        }
        try append { sink in
            sink.append(integer: Int32(table))
            Self.encode(change.key, into: &sink)
            Self.encode(change.cells, into: &sink)
        }
    }

    func drainChanges(_ body: (Projection.Change) throws -> Void) throws {
        try drain { bytes in
            var rest = bytes
            while !rest.isEmpty {
                let table = ProjectedTables.declared[Int(Self.take(Int32.self, from: &rest))].name
                let key = Self.cells(from: &rest) ?? []
                try body((table, key, Self.cells(from: &rest)))
            }
        }
    }

    private static func encode(_ cells: [Projection.Cell]?, into sink: inout ByteSink) {
        sink.append(integer: cells.map { Int32($0.count) } ?? null)
        for cell in cells ?? [] {
            switch cell {
            case .null: sink.append(integer: null)
            case .integer(let value):
                sink.append(integer: integer)
                sink.append(integer: value)
            case .text(var text):
                sink.append(integer: Int32(text.utf8.count))
                text.withUTF8 { sink.append(UnsafeRawBufferPointer($0)) }
            }
        }
    }

    private static func cells(from rest: inout UnsafeRawBufferPointer) -> [Projection.Cell]? {
        let count = take(Int32.self, from: &rest)
        guard count != null else { return nil }
        return (0..<count).map { _ in
            let length = take(Int32.self, from: &rest)
            if length == null { return .null }
            if length == integer { return .integer(take(Int64.self, from: &rest)) }
            return .text(String(decoding: take(Int(length), from: &rest), as: UTF8.self))
        }
    }

    private static func take<Number: FixedWidthInteger & BitwiseCopyable>(
        _: Number.Type, from rest: inout UnsafeRawBufferPointer
    ) -> Number {
        let bytes = take(MemoryLayout<Number>.size, from: &rest)
        return Number(littleEndian: bytes.loadUnaligned(as: Number.self))
    }

    private static func take(_ count: Int, from rest: inout UnsafeRawBufferPointer)
        -> UnsafeRawBufferPointer
    {
        precondition(count <= rest.count, "a block ends with a complete change")
        defer { rest = UnsafeRawBufferPointer(rebasing: rest[count...]) }
        return UnsafeRawBufferPointer(rebasing: rest[..<count])
    }
}
