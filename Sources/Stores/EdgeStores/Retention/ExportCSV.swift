import EdgeLedger

/// CSV as in RFC 4180, written so that a spreadsheet neither runs a text nor rounds an id.
enum ExportCSV {
    /// A spreadsheet keeps this many digits of a number.
    private static let exactDigits = 15
    private static let numberKinds: [StoreTable.Kind] = [
        .integer, .smallInteger, .flag, .userNumber,
    ]

    /// Without the byte order mark, Excel does not read the file as UTF-8.
    static func header(_ table: StoreTable) -> [UInt8] {
        Array("\u{feff}\(table.storedColumns.joined(separator: ","))\r\n".utf8)
    }

    static func lines(_ rows: TableRows) -> [UInt8] {
        let areNumbers = rows.table.columns.filter { $0.expression == nil }
            .map { numberKinds.contains($0.kind) }
        var bytes: [UInt8] = []
        for row in rows.rows {
            for (place, cell) in row.cells.enumerated() {
                if place > 0 { bytes.append(UInt8(ascii: ",")) }
                if let cell { append(cell, isNumber: areNumbers[place], to: &bytes) }
            }
            bytes += "\r\n".utf8
        }
        return bytes
    }

    /// A text that does not begin with a letter gets an apostrophe, and so does a long number.
    static func append(_ cell: String, isNumber: Bool, to bytes: inout [UInt8]) {
        if isNumber, cell.utf8.count <= exactDigits { return bytes += cell.utf8 }
        let quote = UInt8(ascii: "\"")
        bytes.append(quote)
        if cell.unicodeScalars.first?.properties.isAlphabetic == false {
            bytes.append(UInt8(ascii: "'"))
        }
        for byte in cell.utf8 {
            if byte == quote { bytes.append(quote) }
            bytes.append(byte)
        }
        bytes.append(quote)
    }
}
