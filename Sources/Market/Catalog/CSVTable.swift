import Foundation
import TextFiles

/// A table as spreadsheets save it: with commas, semicolons or tabs.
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

    private typealias Record = CSVReader.Row

    static let maxBytes = 2 << 20
    static let maxRows = 10_000
    /// In code points. Normalising a text, or comparing two, takes time that grows with the square
    /// of its combining marks.
    static let maxCellLength = 1_000
    /// A title and empty rows may come before the header.
    private static let headerRows = 20

    private(set) var rows: [Line] = []
    private var ignoredColumns: [String] = []

    var summary: Summary { Summary(rows: rows.count, ignoredColumns: ignoredColumns) }

    /// Each column is a list of the headings that it may have, of which the first is its name.
    init(_ file: String, required: [[String]], optional: [[String]]) throws {
        let text = Self.plain(file)
        var names: [String: String] = [:]
        for column in required + optional {
            for heading in column { names[Spelling.key(heading)] = column[0] }
        }
        func columns(_ record: Record) -> [String?] {
            record.cells.prefix(256).map { cell in
                let heading = String(String.UnicodeScalarView(cell.unicodeScalars.prefix(64)))
                // A key has no symbols, so `Price ($)` would be taken for the column of yuan.
                let isForeign = heading.contains { $0.isCurrencySymbol && !"¥￥".contains($0) }
                return isForeign ? nil : names[Spelling.key(heading)]
            }
        }
        var best: (delimiter: Character, index: Int, known: Int)?
        for delimiter in ",;\t，|" {
            let start = CSVReader.rows(of: text, delimiter: delimiter, limit: Self.headerRows).rows
            for (index, record) in start.enumerated() {
                let known = columns(record).compactMap { $0 }
                if required.allSatisfy({ known.contains($0[0]) }), known.count > best?.known ?? 0 {
                    best = (delimiter, index, known.count)
                }
            }
        }
        guard let best else {
            let wanted = required.map { headings in
                headings[0]
                    + (headings.first { $0.first?.isASCII == false }.map { " (\($0))" } ?? "")
            }.joined(separator: ", ")
            throw Problem.invalid("body", "must be CSV with a header that has \(wanted)")
        }
        let (records, openQuote) = CSVReader.rows(
            of: text, delimiter: best.delimiter, limit: best.index + Self.maxRows + 2)
        if let openQuote { throw Self.problem(openQuote, "a quotation mark is not closed") }
        guard records.count - best.index - 1 <= Self.maxRows else {
            throw Problem.invalid("body", "must have at most \(Self.maxRows) rows; split the file")
        }
        for record in records
        where record.cells.contains(where: { $0.unicodeScalars.count > Self.maxCellLength }) {
            throw Self.problem(
                record.line, "a cell has more than \(Self.maxCellLength) characters; shorten it")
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
                cells[column] =
                    cell.replacing("\t", with: " ").precomposedStringWithCanonicalMapping
            }
            rows.append(Line(number: record.line, cells: cells))
        }
    }

    fileprivate static func problem(_ line: Int, _ text: String) -> Problem {
        Problem(.badRequest, "invalid", text).at(line: line)
    }

    /// The text without invisible marks, and with plain spaces and line breaks.
    private static func plain(_ text: String) -> String {
        let scalars = text.unicodeScalars.compactMap { scalar -> Unicode.Scalar? in
            if "\u{FEFF}\u{200B}\u{1A}".unicodeScalars.contains(scalar) { return nil }
            guard scalar.properties.isWhitespace, scalar != "\t", scalar != "\r" else {
                return scalar
            }
            return Character(scalar).isNewline ? "\n" : " "
        }
        return String(String.UnicodeScalarView(scalars))
    }
}

extension Call {
    /// The text of an uploaded sheet, in the encoding that the query names, or else in UTF-8.
    func sheet() async throws -> String {
        let name = try query("encoding").optional?.text(1...20) ?? "utf-8"
        guard let charset = Charset(name: name) else {
            throw Problem.invalid("encoding", "must be \(Charset.choices)")
        }
        let file = try await file(upTo: CSVTable.maxBytes)
        // Chinese in UTF-8 is often valid GBK too, and would be stored as other characters.
        if charset == .gbk, file.contains(where: { $0 >= 0xe0 }),
            String(validating: file, as: UTF8.self) != nil
        {
            throw Problem.invalid("body", "is not text in the encoding \(name); choose utf-8")
        }
        do { return try charset.text(of: Array(file)) } catch {
            let advice =
                charset == .utf8
                ? ", or name its encoding: gbk for CSV from Chinese Excel, and utf-16 for Unicode text"
                : ""
            throw CSVTable.problem(
                error.line ?? 1,
                "it is not text in the encoding \(name); save the sheet as CSV UTF-8\(advice)")
        }
    }
}
