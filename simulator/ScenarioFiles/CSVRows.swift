/// The rows of a CSV text (RFC 4180), with any line ending and a chosen delimiter.
struct CSVRows: Sequence, IteratorProtocol {
    struct Row {
        /// The line on which the row begins, from 1.
        let line: Int
        /// Without their quotes, and without spaces around them.
        let cells: [String]
        /// False if the text ends inside quotes.
        let isComplete: Bool
    }

    private let bytes: [UInt8]
    private let delimiter: UInt8
    private var at = 0
    private(set) var line = 1

    init(_ bytes: [UInt8], delimiter: UInt8) {
        self.bytes = bytes
        self.delimiter = delimiter
    }

    mutating func next() -> Row? {
        guard at < bytes.count else { return nil }
        let (quote, space) = (UInt8(ascii: "\""), UInt8(ascii: " "))
        let first = line
        var cells: [String] = []
        var cell: [UInt8] = []
        var isQuoted = false
        func endCell() {
            while cell.last == space { cell.removeLast() }
            cells.append(String(decoding: cell, as: UTF8.self))
            cell.removeAll(keepingCapacity: true)
        }
        while at < bytes.count {
            let byte = bytes[at]
            at += 1
            let following = at < bytes.count ? bytes[at] : 0
            if byte == 0x0a || byte == 0x0d {
                if byte == 0x0d, following == 0x0a { at += 1 }
                line += 1
                guard isQuoted else { break }
                cell.append(space)
            } else if byte == quote, isQuoted, following == quote {
                cell.append(quote)
                at += 1
            } else if byte == quote, isQuoted || cell.isEmpty {
                isQuoted.toggle()
            } else if byte == delimiter, !isQuoted {
                endCell()
            } else if byte != space || !cell.isEmpty {
                cell.append(byte)
            }
        }
        endCell()
        return Row(line: first, cells: cells, isComplete: !isQuoted)
    }
}
