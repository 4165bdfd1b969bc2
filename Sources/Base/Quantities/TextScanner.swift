/// Reads one value from left to right.
///
/// Full-width characters, which Chinese input methods type, count as their ASCII forms, and every
/// kind of space as a plain one. Spaces around the value are dropped.
struct TextScanner {
    private(set) var rest: ArraySlice<Unicode.Scalar>

    /// The longest value in bytes. A longer one reads as empty, which no reader accepts.
    static let byteLimit = 128

    init(_ text: some StringProtocol) {
        rest = text.utf8.count <= Self.byteLimit ? text.unicodeScalars.map(Self.folded)[...] : []
        skipSpaces()
        while rest.last == " " { rest.removeLast() }
    }

    private static func folded(_ scalar: Unicode.Scalar) -> Unicode.Scalar {
        switch scalar.value {
        case 0xff01...0xff5e: Unicode.Scalar(UInt8(scalar.value - 0xfee0))
        case 0xffe5: "¥"
        case 0x2212: "-"
        default: scalar.properties.isWhitespace ? " " : scalar
        }
    }

    var isAtEnd: Bool { rest.isEmpty }
    var restText: String { String(String.UnicodeScalarView(rest)) }

    mutating func skipSpaces() { rest = rest.drop { $0 == " " } }

    /// Takes the first of the words that comes next, in any case. Words are given in lower case.
    mutating func take(_ words: String...) -> Bool {
        for word in words {
            let next = rest.prefix(word.unicodeScalars.count)
            guard String(String.UnicodeScalarView(next)).lowercased() == word else { continue }
            rest = rest.dropFirst(next.count)
            return true
        }
        return false
    }

    mutating func take(while matches: (Unicode.Scalar) -> Bool) -> String {
        let taken = rest.prefix(while: matches)
        rest = rest.dropFirst(taken.count)
        return String(String.UnicodeScalarView(taken))
    }

    mutating func digits() -> String { take(while: Self.isDigit) }

    static func isDigit(_ scalar: Unicode.Scalar) -> Bool { scalar >= "0" && scalar <= "9" }

    /// Takes a decimal number. Commas, spaces and apostrophes may separate groups of three digits,
    /// and underscores any digits. Leading zeros mean nothing.
    ///
    /// - Returns: nil if there is no number, or if it is too large.
    mutating func number() -> Numeral? {
        var whole = digits()
        guard !whole.isEmpty else { return nil }
        let mayHaveGroups = whole.count <= 3 && whole.first != "0"
        while let separator = rest.first {
            var ahead = self
            ahead.rest.removeFirst()
            let group = ahead.digits()
            let isGroup =
                mayHaveGroups && group.count == 3 && ", '’".unicodeScalars.contains(separator)
            guard isGroup || (separator == "_" && !group.isEmpty) else { break }
            whole += group
            self = ahead
        }
        var fraction = ""
        if take(".") {
            fraction = digits()
            guard !fraction.isEmpty else { return nil }
        }
        guard fraction.count <= 18, let digits = UInt64(whole + fraction) else { return nil }
        return Numeral(digits: digits, places: fraction.count)
    }

    /// As `number`, with an optional exponent as spreadsheets write it: `1.5E+06`.
    mutating func scientificNumber() -> Numeral? {
        guard let number = number() else { return nil }
        guard take("e") else { return number }
        let isNegative = take("-")
        if !isNegative { _ = take("+") }
        guard let exponent = Int8(digits()) else { return nil }
        var numeral = Numeral(
            digits: number.digits, places: number.places + Int(isNegative ? exponent : -exponent))
        while numeral.places < 0 || (numeral.places > 0 && numeral.digits % 10 == 0) {
            guard numeral.places > 0 || numeral.digits <= UInt64.max / 10 else { return nil }
            numeral =
                numeral.places < 0
                ? Numeral(digits: numeral.digits * 10, places: numeral.places + 1)
                : Numeral(digits: numeral.digits / 10, places: numeral.places - 1)
        }
        return numeral.places <= 18 ? numeral : nil
    }

    /// Takes the 万 (10,000) or 亿 (100,000,000) after a number; 1 if there is none.
    mutating func chineseFactor() -> UInt64 {
        take("万", "萬") ? 10_000 : take("亿", "億") ? 100_000_000 : 1
    }
}

/// A decimal number as it was written. It is never rounded.
struct Numeral {
    let digits: UInt64
    /// The number of digits after the point, at most 18.
    let places: Int

    /// The product, if it is a whole number that fits.
    func times(_ factor: UInt64) -> Int64? { wideTimes(factor).flatMap { Int64(exactly: $0) } }

    /// The product, if it is a whole number.
    func wideTimes(_ factor: UInt64) -> UInt128? {
        let product = UInt128(digits) * UInt128(factor)
        let divisor = (0..<places).reduce(UInt128(1)) { power, _ in power * 10 }
        return product % divisor == 0 ? product / divisor : nil
    }
}
