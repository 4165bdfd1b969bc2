import Foundation
import Quantities

/// A reply of the admin API as a person reads it: `field value` lines, and then a table for each
/// list of records.
package enum ReplyText {
    /// The columns of the lists whose records are too wide to show in full.
    private static let columns = [
        "cases": ["id", "provider", "problem", "fen", "age", "trade", "reason", "action"],
        "trades": ["id", "kind", "provider", "state", "fen", "wallet", "order", "reason"],
    ]

    static func lines(_ fields: [String: Any]) -> [String] {
        let width = fields.keys.map(\.count).max() ?? 0
        var (lines, tables) = ([String](), [String]())
        for key in fields.keys.sorted() {
            if let rows = fields[key] as? [[String: Any]], !rows.isEmpty {
                tables += ["", "\(key):"] + table(key, rows)
                continue
            }
            let name = key.padding(toLength: width, withPad: " ", startingAt: 0)
            let remark = Readable.remark(key: key, value: fields[key])
            lines.append("\(name)  \(text(fields[key]))\(remark)")
        }
        return lines + tables
    }

    private static func table(_ key: String, _ rows: [[String: Any]]) -> [String] {
        let names = columns[key] ?? Set(rows.flatMap(\.keys)).sorted()
        return Figures.aligned([names] + rows.map { row in names.map { cell($0, row[$0]) } })
    }

    private static func cell(_ name: String, _ value: Any?) -> String {
        guard name == "age", let seconds = (value as? NSNumber)?.int64Value else {
            return text(value)
        }
        return Durations.text(ms: min(seconds, 1 << 40) * 1_000, parts: 2)
    }

    private static func text(_ value: Any?) -> String {
        guard let value, !(value is NSNull) else { return "-" }
        if let items = value as? [Any] {
            return "[" + items.map { text($0) }.joined(separator: ", ") + "]"
        }
        if let fields = value as? [String: Any] {
            return fields.keys.sorted().map { "\($0)=\(text(fields[$0]))" }.joined(separator: " ")
        }
        return printable("\(value)")
    }

    /// Users and providers write some texts, so control characters must not reach the terminal.
    package static func printable(_ text: String) -> String {
        let isPlain = !text.unicodeScalars.contains { $0.properties.generalCategory == .control }
        return isPlain ? text : text.debugDescription
    }
}
