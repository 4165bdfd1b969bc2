import Foundation
import Quantities

/// A line of a bill, or one of its cells, in UTF-8.
typealias BillCell = ArraySlice<UInt8>

extension BillCell {
    /// Amounts count in these, because WeChat Pay writes its fees with five decimals of a yuan.
    static let unitsPerFen: Int64 = 1_000

    /// Splits a line. Providers do not escape, so a quote counts only if it ends with its cell.
    func cells(separatedBy separator: UInt8) -> [BillCell] {
        var (cells, rest) = ([BillCell](), self)
        cells.reserveCapacity(32)
        while true {
            let end = rest.endOfQuotes(separator) ?? rest.firstIndex(of: separator) ?? endIndex
            cells.append(rest[..<end])
            guard end < endIndex else { return cells }
            rest = rest[(end + 1)...]
        }
    }

    private func endOfQuotes(_ separator: UInt8) -> Int? {
        guard first == UInt8(ascii: "\"") else { return nil }
        var rest = dropFirst()
        while let quote = rest.firstIndex(of: UInt8(ascii: "\"")) {
            rest = rest[(quote + 1)...]
            guard let next = rest.popFirst(), next != separator else { return quote + 1 }
            if next != UInt8(ascii: "\"") { break }
        }
        return nil
    }

    /// Without blanks, quotes, and the marks that keep a spreadsheet from reading a number.
    var bare: BillCell {
        func isMark(_ byte: UInt8) -> Bool { byte <= 0x20 || "`\"'=".utf8.contains(byte) }
        var cell = self
        while let last = cell.last, let first = cell.first {
            if isMark(first) {
                cell = cell.dropFirst()
            } else if isMark(last) {
                cell = cell.dropLast()
            } else if last == 0xa0, cell.suffix(2).first == 0xc2 {
                cell = cell.dropLast(2)
            } else {
                break
            }
        }
        return cell
    }

    var bareText: String { String(decoding: bare, as: UTF8.self) }

    /// For a message.
    var shown: String { String(bareText.prefix(48)).debugDescription }

    /// A column's name without its unit, as in `订单金额（元）`.
    var columnName: String {
        String(bareText.prefix { $0 != "(" && $0 != "（" }.filter { $0.isLetter || $0 == "/" })
    }

    /// Rejects a header that gives one of these columns another unit than yuan, as in `订单金额（分）`.
    func requireYuan(in columns: [Int?], separatedBy separator: UInt8) throws {
        let headings = cells(separatedBy: separator)
        for case let place? in columns {
            let unit = headings[place].bareText.drop { $0 != "(" && $0 != "（" }.uppercased()
            let others = ["分", "角", "千", "万", "亿", "美", "港", "欧", "$", "€", "USD", "HKD", "EUR"]
            guard others.contains(where: { unit.contains($0) }) else { continue }
            throw BillError(
                "the column \(headings[place].shown) is not in yuan; use the bill as downloaded")
        }
    }

    /// An amount of yuan in `unitsPerFen`, also as a spreadsheet formats it.
    var amount: Int64? {
        var text = bare
        if text.contains(where: { $0 >= 0x80 || $0 == 0x20 }) {
            let plain = bareText.filter { !$0.isWhitespace && !"¥￥元".contains($0) }
            text = BillCell(plain.replacingOccurrences(of: "−", with: "-").utf8)
        }
        let isInBrackets = text.first == UInt8(ascii: "(") && text.last == UInt8(ascii: ")")
        let isNegative = isInBrackets || text.first == UInt8(ascii: "-")
        text = text.dropFirst(isNegative || text.first == UInt8(ascii: "+") ? 1 : 0)
            .dropLast(isInBrackets ? 1 : 0)
        var (value, digits, decimals, point): (Int64, Int, Int, UInt8?) = (0, 0, 0, nil)
        for byte in text {
            if byte == UInt8(ascii: ".") || byte == UInt8(ascii: ",") {
                guard point == nil || decimals == 3 else { return nil }
                (point, decimals) = (byte, 0)
                continue
            }
            guard byte &- 0x30 < 10, digits < 17 else { return nil }
            (value, digits) = (10 * value + Int64(byte - 0x30), digits + 1)
            if point != nil { decimals += 1 }
        }
        // An amount has two decimals, so this comma separates thousands.
        if point == UInt8(ascii: ","), decimals == 3, value >= 1_000 { decimals = 0 }
        guard digits > 0, decimals <= 5, digits - decimals <= 12 else { return nil }
        for _ in decimals..<5 { value *= 10 }
        return isNegative ? -value : value
    }

    /// The first runs of digits.
    func numbers(_ count: Int) -> [Int] {
        split(maxSplits: count) { $0 &- 0x30 >= 10 }.prefix(count).map { digits in
            digits.prefix(12).reduce(0) { 10 * $0 + Int($1 - 0x30) }
        }
    }

    /// The days since 1970 of a date that begins with its year. Any other order is ambiguous.
    var day: Int? {
        let parts = numbers(3)
        guard parts.count == 3, (2000...2999).contains(parts[0]) else { return nil }
        let date = CivilDate(year: parts[0], month: parts[1], day: parts[2])
        return date.exists ? date.daysSince1970 : nil
    }
}
