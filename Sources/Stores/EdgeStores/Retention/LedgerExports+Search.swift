import Foundation

extension LedgerExports {
    /// The columns that hold a user's id or a wallet's name.
    private static let ownerColumns = Set(
        ["user", "user_text", "wallet", "peer", "payee", "sender", "host", "buyer"]
            .map { Array($0.utf8) })

    /// The export files below a directory that name one of these users or wallets. Reads them all.
    public static func files(in directory: String, holding names: [String]) throws -> [String] {
        guard FileManager.default.fileExists(atPath: directory) else { return [] }
        let wanted = Set(names.map { Array($0.utf8) })
        return try FileManager.default.subpathsOfDirectory(atPath: directory).sorted()
            .filter { $0.hasSuffix(".csv.gz") || $0.hasSuffix(".csv.gz.part") }
            .map { "\(directory)/\($0)" }
            .filter { path in
                var search = Search(wanted)
                try GzipFile(path: path).read { bytes in
                    for byte in bytes { search.take(byte) }
                    return !search.isFound
                }
                return search.isFound
            }
    }

    /// Reads what `ExportCSV` writes.
    private struct Search {
        private let wanted: Set<[UInt8]>
        private(set) var isFound = false
        private var owners: Set<Int> = []
        private var cell: [UInt8] = []
        private var (line, column) = (0, 0)
        private var (isQuoted, followsQuote) = (false, false)

        init(_ wanted: Set<[UInt8]>) { self.wanted = wanted }

        mutating func take(_ byte: UInt8) {
            defer { followsQuote = byte == UInt8(ascii: "\"") }
            switch byte {
            case UInt8(ascii: "\""):
                if !isQuoted, followsQuote { cell.append(byte) }
                isQuoted.toggle()
            case _ where isQuoted: cell.append(byte)
            case UInt8(ascii: ","), UInt8(ascii: "\r"): endCell()
            case UInt8(ascii: "\n"): (line, column) = (line + 1, 0)
            // Outside quotes, only the byte order mark is not ASCII.
            default: if byte < 0x80 { cell.append(byte) }
            }
        }

        private mutating func endCell() {
            if cell.first == UInt8(ascii: "'") { cell.removeFirst() }
            if line == 0 {
                if LedgerExports.ownerColumns.contains(cell) { owners.insert(column) }
            } else if owners.contains(column), wanted.contains(cell) {
                isFound = true
            }
            cell.removeAll(keepingCapacity: true)
            column += 1
        }
    }
}
