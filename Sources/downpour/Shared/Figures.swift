import Foundation
import Quantities

/// Numbers and tables for people.
package enum Figures {
    /// Columns of one width each, numbers to the right.
    package static func table(_ rows: [[String]]) -> [String] {
        let columns = rows.map(\.count).max() ?? 0
        let widths = (0..<columns).map { column in
            rows.map { column < $0.count ? $0[column].count : 0 }.max() ?? 0
        }
        return rows.map { row in
            "  "
                + zip(row, widths).enumerated().map { column, cell in
                    column == 0 ? pad(cell.0, cell.1) : left(cell.0, cell.1)
                }.joined(separator: "  ")
        }
    }

    package static func ms(_ value: Double) -> String { String(format: "%.1f", value) }

    package static func pad(_ text: String, _ width: Int) -> String {
        text.padding(toLength: max(width, text.count), withPad: " ", startingAt: 0)
    }

    package static func left(_ text: String, _ width: Int) -> String {
        String(repeating: " ", count: max(0, width - text.count)) + text
    }

    package static func grouped(_ number: Int64) -> String { Counts.text(number) }

    package static func yuan(_ fen: Int64) -> String { Money.text(fen) }

    package static func checks(_ checks: [(name: String, holds: Bool)]) -> [String] {
        checks.map { "  \($0.holds ? "✓" : "✗ FAILED:") \($0.name)" }
    }

    /// Pads the cells of each column to one width.
    package static func aligned(_ rows: [[String]]) -> [String] {
        let widths = rows[0].indices.map { column in rows.map { $0[column].count }.max() ?? 0 }
        return rows.map { (row: [String]) -> String in
            let cells = zip(row, widths).map { text, width in
                text + String(repeating: " ", count: width - text.count)
            }
            return cells.joined(separator: "  ").trimmingCharacters(in: .whitespaces)
        }
    }

    /// The first six names, and how many more there are.
    package static func listed(_ names: [String]) -> String {
        let shown = names.prefix(6)
        let rest = names.count - shown.count
        return shown.joined(separator: ", ") + (rest > 0 ? " and \(rest) more" : "")
    }

    /// An indented document with sorted keys.
    package static func json(_ value: some Encodable) throws -> String {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.prettyPrinted, .sortedKeys, .withoutEscapingSlashes]
        return String(decoding: try encoder.encode(value), as: UTF8.self)
    }
}
