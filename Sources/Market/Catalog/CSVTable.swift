import Foundation

/// A table as spreadsheets save it: in UTF-8, UTF-16 or GB 18030, with commas, semicolons or tabs.
struct CSVTable: Sendable {
    struct Line: Sendable {
        let number: Int
        fileprivate let cells: [String: String]

        /// An empty cell is an absent field.
        subscript(column: String) -> Field {
            Field(name: column, value: cells[column].map { .text($0) })
        }

        /// The items of a cell that has several.
        func list(_ column: String) -> [Field] {
            (cells[column] ?? "").split { "|｜、,，;；".contains($0) || $0.isNewline }
                .filter { !$0.allSatisfy(\.isWhitespace) }
                .map { Field(name: column, value: .text(String($0))) }
        }

        func namingLine<Value>(_ body: () throws -> Value) throws -> Value {
            do { return try body() } catch let problem as Problem {
                throw problem.at(line: number)
            }
        }
    }

    struct Summary: Encodable {
        let rows: Int
        let ignoredColumns: [String]
    }

    private typealias Record = (line: Int, cells: [String])

    static let maxBytes = 2 << 20
    static let maxRows = 10_000
    /// A title and empty rows may come before the header.
    private static let headerRows = 20
    private static let gb18030 = String.Encoding(rawValue: 0x8000_0632)

    private(set) var rows: [Line] = []
    private var ignoredColumns: [String] = []

    var summary: Summary { Summary(rows: rows.count, ignoredColumns: ignoredColumns) }

    /// Each column is a list of the headings that it may have, of which the first is its name.
    init(_ file: Data, required: [[String]], optional: [[String]]) throws {
        let text = try Self.text(of: file)
        var names: [String: String] = [:]
        for column in required + optional {
            for heading in column { names[Spelling.key(heading)] = column[0] }
        }
        func columns(_ record: Record) -> [String?] {
            record.cells.prefix(256).map { names[Spelling.key(String($0.prefix(64)))] }
        }
        var best: (delimiter: Character, index: Int, known: Int)?
        for delimiter in ",;\t，|" {
            let start = Self.records(text, delimiter, limit: Self.headerRows).records
            for (index, record) in start.enumerated() {
                let known = columns(record).compactMap { $0 }
                if required.allSatisfy({ known.contains($0[0]) }), known.count > best?.known ?? 0 {
                    best = (delimiter, index, known.count)
                }
            }
        }
        guard let best else {
            let wanted = required.map { $0[0] }.joined(separator: ", ")
            throw Problem.invalid("body", "must be CSV with a header that has \(wanted)")
        }
        let (records, openQuote) = Self.records(
            text, best.delimiter, limit: best.index + Self.maxRows + 2)
        if let openQuote { throw Self.problem(openQuote, "a quotation mark is not closed") }
        guard records.count - best.index - 1 <= Self.maxRows else {
            throw Problem.invalid("body", "must have at most \(Self.maxRows) rows; split the file")
        }
        let header = records[best.index]
        try read(records[(best.index + 1)...], header: header, columns: columns(header))
    }

    /// A cell without what keeps it text in a spreadsheet (`'…`, `="…"`), and without the decimals
    /// and separators that a spreadsheet gives a whole number.
    static func identifier(_ cell: String) -> String {
        var text = cell.precomposedStringWithCompatibilityMapping[...]
        if let quoted = text.wholeMatch(of: /="(.*)"/) { text = quoted.1 }
        if let first = text.first, "'`’‘".contains(first) { text.removeFirst() }
        guard let number = text.wholeMatch(of: /([0-9]+|[0-9]{1,3}(?:,[0-9]{3})+)(?:[.,]00?)?/)
        else { return String(text) }
        return number.1.filter(\.isNumber)
    }

    /// Converts each row. A problem names the row's line.
    func map<Value>(_ convert: (Line) throws -> Value) throws -> [Value] {
        try rows.map { row in try row.namingLine { try convert(row) } }
    }

    private mutating func read(_ records: ArraySlice<Record>, header: Record, columns: [String?])
        throws
    {
        let known = columns.compactMap { $0 }
        guard known == known.distinct else {
            throw Self.problem(header.line, "two columns have the same meaning; remove one")
        }
        ignoredColumns = zip(header.cells, columns).filter { !$0.isEmpty && $1 == nil }.map(\.0)
        for record in records where record.cells != header.cells {
            guard record.cells.dropFirst(columns.count).allSatisfy(\.isEmpty) else {
                throw Self.problem(
                    record.line, "it has more cells than the header; quote a cell that has commas")
            }
            var cells: [String: String] = [:]
            for case (let column?, let cell) in zip(columns, record.cells) where !cell.isEmpty {
                cells[column] = cell
            }
            rows.append(Line(number: record.line, cells: cells))
        }
    }

    private static func problem(_ line: Int, _ text: String) -> Problem {
        Problem(.badRequest, "invalid", text).at(line: line)
    }

    private static func text(of file: Data) throws -> String {
        let isUTF16 = file.starts(with: [0xFF, 0xFE]) || file.starts(with: [0xFE, 0xFF])
        let text =
            isUTF16
            ? String(data: file, encoding: .utf16)
            : String(validating: file, as: UTF8.self) ?? String(data: file, encoding: gb18030)
        guard let text, !text.utf8.contains(0) else {
            throw Problem.invalid("body", "must be text; save the sheet as CSV in UTF-8")
        }
        let invisible: [Unicode.Scalar] = ["\u{FEFF}", "\u{200B}", "\u{1A}"]
        return String(text.unicodeScalars.filter { !invisible.contains($0) })
            .precomposedStringWithCanonicalMapping
    }

    /// The first records that are not empty, and the line of a quoted cell that has no end.
    private static func records(_ text: String, _ delimiter: Character, limit: Int)
        -> (records: [Record], openQuote: Int?)
    {
        var records: [Record] = []
        var record: Record = (1, [])
        var (cell, line, isQuoted, followsQuote) = ("", 1, false, false)
        for character in [text, "\n"].joined() {
            let wasClosed = followsQuote
            followsQuote = false
            if character.isNewline { line += 1 }
            if character == "\"", isQuoted || wasClosed || cell.isEmpty {
                if wasClosed { cell.append(character) }
                followsQuote = isQuoted
                isQuoted.toggle()
            } else if !isQuoted, character == delimiter || character.isNewline {
                record.cells.append(cell.trimmingCharacters(in: .whitespacesAndNewlines))
                cell = ""
                guard character.isNewline else { continue }
                if !record.cells.allSatisfy(\.isEmpty) { records.append(record) }
                if records.count == limit { break }
                record = (line, [])
            } else if !character.isWhitespace || character.isNewline {
                cell.append(character)
            } else if !cell.isEmpty {
                cell.append(" ")
            }
        }
        return (records, isQuoted ? record.line : nil)
    }
}
