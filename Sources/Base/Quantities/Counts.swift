/// Reads whole numbers of things and of bytes.
public enum Counts {
    /// Reads `500`, `0200`, `1,000`, `1_000`, `60k`, `2.5M`, `1G`, `10万` or `1e6`.
    public static func read(
        _ text: some StringProtocol, in range: ClosedRange<Int64> = 0...Int64.max
    ) throws(QuantityError) -> Int64 {
        var scanner = TextScanner(text)
        _ = scanner.take("+")
        guard let number = scanner.scientificNumber(), let factor = factor(&scanner) else {
            throw QuantityError(text, "is not a count; write a whole number such as 500 or 60k")
        }
        guard factor > 1 || number.places != 3 else {
            throw QuantityError(
                text, "is ambiguous: the point may separate thousands; write only digits")
        }
        guard let count = number.times(factor) else {
            throw QuantityError(text, "is not a whole number, or is too large")
        }
        guard range.contains(count) else {
            throw QuantityError(text, mustBe: "\(range.lowerBound) to \(range.upperBound)")
        }
        return count
    }

    /// A small `m` is not a factor: it could mean thousandths, millions or minutes.
    private static func factor(_ scanner: inout TextScanner) -> UInt64? {
        scanner.skipSpaces()
        switch scanner.restText {
        case "k", "K": return 1_000
        case "M": return 1_000_000
        case "G": return 1_000_000_000
        default:
            let factor = scanner.chineseFactor()
            return scanner.isAtEnd ? factor : nil
        }
    }

    /// Reads `4096`, `64k`, `64MB` or `2G` (powers of 1,000), or `64MiB` (powers of 1,024).
    public static func bytes(
        _ text: some StringProtocol, in range: ClosedRange<Int64>
    ) throws(QuantityError) -> Int64 {
        var scanner = TextScanner(text)
        _ = scanner.take("+")
        let number = scanner.number()
        scanner.skipSpaces()
        let power = scanner.take("k") ? 1 : scanner.take("m") ? 2 : scanner.take("g") ? 3 : 0
        let base: UInt64 = power > 0 && scanner.take("i") ? 1_024 : 1_000
        _ = scanner.take("b")
        guard let number, scanner.isAtEnd, power > 0 || number.places == 0,
            let bytes = number.times((0..<power).reduce(UInt64(1)) { all, _ in all * base })
        else { throw QuantityError(text, "is not a size; write bytes such as 4096, 64M or 64MiB") }
        guard range.contains(bytes) else {
            throw QuantityError(text, mustBe: "\(range.lowerBound) to \(range.upperBound) bytes")
        }
        return bytes
    }

    /// Reads the weight of a region, 1 to 1,000,000. A `%` after it changes nothing.
    public static func weight(_ text: some StringProtocol) throws(QuantityError) -> Int64 {
        try read(text.last == "%" ? String(text.dropLast()) : String(text), in: 1...1_000_000)
    }

    /// Reads `hangzhou=60,chengdu=40`, in that order. The caller checks the names.
    public static func weights(
        _ text: String
    ) throws(QuantityError) -> [(name: String, weight: Int64)] {
        var weights: [(name: String, weight: Int64)] = []
        var names: Set<String> = []
        for part in text.split(whereSeparator: { $0 == "," || $0 == "，" }) {
            let pair = part.split(separator: "=")
            let name = pair.count == 2 ? TextScanner(pair[0]).restText : ""
            guard !name.isEmpty else {
                throw QuantityError(part, "is not NAME=WEIGHT; write for example east=60,west=40")
            }
            guard names.insert(name).inserted else { throw QuantityError(name, "is named twice") }
            weights.append((name, try weight(pair[1])))
        }
        return weights
    }

    /// `1,000,000`.
    public static func text(_ count: Int64) -> String {
        var digits = String(count.magnitude)
        var groups = ""
        while digits.count > 3 {
            groups = "," + digits.suffix(3) + groups
            digits.removeLast(3)
        }
        return (count < 0 ? "-" : "") + digits + groups
    }
}
