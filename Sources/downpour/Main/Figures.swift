import Foundation
import Quantities

/// Numbers and tables for people.
enum Figures {
    /// Columns of one width each, numbers to the right.
    static func table(_ rows: [[String]]) -> [String] {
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

    static func ms(_ value: Double) -> String { String(format: "%.1f", value) }

    static func pad(_ text: String, _ width: Int) -> String {
        text.padding(toLength: max(width, text.count), withPad: " ", startingAt: 0)
    }

    static func left(_ text: String, _ width: Int) -> String {
        String(repeating: " ", count: max(0, width - text.count)) + text
    }

    static func grouped(_ number: Int64) -> String { Counts.text(number) }

    static func yuan(_ fen: Int64) -> String { Money.text(fen) }

    static func checks(_ checks: [(name: String, holds: Bool)]) -> [String] {
        checks.map { "  \($0.holds ? "✓" : "✗ FAILED:") \($0.name)" }
    }
}
