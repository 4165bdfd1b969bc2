import Foundation

/// A row of an imported price list, which has yuan and per cent as people write them.
struct PriceRow: Sendable {
    static let required = [["brand", "品牌"], ["series", "车系"], ["model", "车型", "车款"]]
    static let optional = [
        ["yuan", "price", "new price", "新车价", "新车价(元)", "指导价", "指导价(元)"],
        ["wan", "新车价(万)", "新车价(万元)", "指导价(万)", "指导价(万元)"],
        ["retention", "保值率"],
    ]

    let car: CarModel
    let newPrice: Int64
    let retention: Int64?

    init(_ row: CSVTable.Line) throws {
        car = try CarModel { row[$0] }
        newPrice = try Self.fen(row["wan"].optional ?? row["yuan"])
        if let yuan = row["yuan"].optional, try Self.fen(yuan) != newPrice {
            throw Problem.invalid("yuan", "differs from the price in 万; correct one of them")
        }
        retention = try row["retention"].optional.map(Self.basisPoints)
    }

    private static func fen(_ field: Field) throws -> Int64 {
        let text = try plain(field)
        let unit = ["万元", "万", "元"].first { text.hasSuffix($0) } ?? ""
        // 万 in a column of yuan is no contradiction: 15.8万 is a number of yuan.
        guard field.name != "wan" || unit != "元" else {
            throw Problem.invalid(
                field.name, "is \(text), but its column is in 万; write 15.8 for 158000 yuan")
        }
        let isWan = field.name == "wan" || unit.hasPrefix("万")
        let digits = text.dropLast(unit.count).trimmingCharacters(
            in: CharacterSet(charactersIn: "¥"))
        // A price below ¥1,000 is in 万, and lacks the unit.
        guard let fen = scaled(digits, places: isWan ? 6 : 2),
            (100_000...Submission.maxPrice).contains(fen)
        else {
            throw Problem.invalid(field.name, "is \(text); write a price like 158000 or 15.8万")
        }
        return fen
    }

    private static func basisPoints(_ field: Field) throws -> Int64 {
        let text = try plain(field)
        let hasSign = text.hasSuffix("%")
        // Without the sign, 0.35 could be a fraction or a percentage.
        guard let points = scaled(hasSign ? String(text.dropLast()) : text, places: 2),
            points <= 10_000, hasSign || points > 100 || points == 0
        else { throw Problem.invalid(field.name, "is \(text); write a percentage like 35%") }
        return points
    }

    private static func plain(_ field: Field) throws -> String {
        try field.text(1...24).precomposedStringWithCompatibilityMapping.filter { $0 != " " }
    }

    /// A decimal number times 10 to the power of `places`. Commas may separate thousands.
    private static func scaled(_ text: String, places: Int) -> Int64? {
        let sides = text.split(separator: ".", omittingEmptySubsequences: false)
        let groups = sides[0].split(separator: ",", omittingEmptySubsequences: false)
        let fraction = sides.count == 2 ? String(sides[1]) : ""
        guard sides.count <= 2, fraction.count <= places, groups[0].first?.isNumber == true,
            groups.dropFirst().allSatisfy({ $0.count == 3 })
        else { return nil }
        let zeros = String(repeating: "0", count: places - fraction.count)
        return Int64("\(groups.joined(separator: ""))\(fraction)\(zeros)")
    }
}
