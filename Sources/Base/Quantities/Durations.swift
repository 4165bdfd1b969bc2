/// Reads and prints lengths of time.
public enum Durations {
    private static let secondNs: UInt64 = 1_000_000_000
    /// A million days, which settings use to mean for ever.
    private static let longestNs: UInt128 = 86_400_000_000_000_000_000

    /// Reads `350ms`, `1.5s`, `15m`, `1h30m`, `15 minutes`, `15分钟`, `PT15M` or `0`.
    public static func nanoseconds(_ text: some StringProtocol) throws(QuantityError) -> Int64 {
        guard let ns = Int64(exactly: try totalNs(text)) else {
            throw QuantityError(text, mustBe: "less than 292 years")
        }
        return ns
    }

    private static func totalNs(_ text: some StringProtocol) throws(QuantityError) -> UInt128 {
        var scanner = TextScanner(text)
        if scanner.restText == "0" { return 0 }
        _ = scanner.take("+")
        let isISO = scanner.take("pt")
        var total: UInt128 = 0
        var largerNs = UInt64.max
        repeat {
            guard let number = scanner.scientificNumber() else { throw unreadable(text) }
            scanner.skipSpaces()
            let word = scanner.take { !TextScanner.isDigit($0) && $0 != " " }
            guard !word.isEmpty else {
                throw QuantityError(text, "has no unit; add ms, s, m, h or d, as in 350ms or 15m")
            }
            guard word != "M" || isISO else {
                throw QuantityError(text, "could be minutes or months; write m for minutes")
            }
            guard let unitNs = unitNs(word.lowercased()), unitNs < largerNs else {
                throw unreadable(text)
            }
            guard let part = number.wideTimes(unitNs), part <= longestNs else {
                throw QuantityError(text, "is not a whole number of nanoseconds, or is too long")
            }
            total += part
            largerNs = unitNs
            scanner.skipSpaces()
        } while !scanner.isAtEnd
        return total
    }

    /// As `nanoseconds`, for a duration that must be whole milliseconds.
    public static func milliseconds(_ text: some StringProtocol) throws(QuantityError) -> Int64 {
        let ns = try totalNs(text)
        guard ns % 1_000_000 == 0 else {
            throw QuantityError(text, "is not a whole number of milliseconds")
        }
        return Int64(ns / 1_000_000)
    }

    /// Reads a duration of whole seconds, in which a number without a unit is seconds.
    ///
    /// A bare multiple of 30,000, such as 900000, is rejected unless it makes whole days: it is
    /// far more likely to be minutes that were written in milliseconds.
    public static func seconds(
        _ text: some StringProtocol, in range: ClosedRange<Int64>
    ) throws(QuantityError) -> Int64 {
        var scanner = TextScanner(text)
        _ = scanner.take("+")
        let seconds: Int64
        if let number = scanner.number(), scanner.isAtEnd, number.places == 0,
            let bare = number.times(1)
        {
            guard bare % 30_000 != 0 || (bare % 86_400 == 0 && bare <= range.upperBound) else {
                throw QuantityError(
                    text,
                    "looks like milliseconds, but a number without a unit is seconds; write "
                        + "\(Self.text(ms: bare)), or \(bare)s if you mean seconds")
            }
            seconds = bare
        } else {
            let ms = try milliseconds(text)
            guard ms % 1_000 == 0 else { throw QuantityError(text, "is not whole seconds") }
            seconds = ms / 1_000
        }
        guard range.contains(seconds) else {
            throw QuantityError(text, mustBe: "\(range.lowerBound) to \(range.upperBound) seconds")
        }
        return seconds
    }

    private static func unitNs(_ word: String) -> UInt64? {
        switch word {
        case "ns": 1
        case "us", "\u{b5}s", "\u{3bc}s": 1_000
        case "ms", "millisecond", "milliseconds", "毫秒": 1_000_000
        case "s", "sec", "secs", "second", "seconds", "秒": secondNs
        case "m", "min", "mins", "minute", "minutes", "分", "分钟": 60 * secondNs
        case "h", "hr", "hrs", "hour", "hours", "小时": 3_600 * secondNs
        case "d", "day", "days", "天": 86_400 * secondNs
        default: nil
        }
    }

    private static func unreadable(_ text: some StringProtocol) -> QuantityError {
        QuantityError(text, "is not a duration; write for example 350ms, 10s, 15m, 1h30m or 7d")
    }

    /// `1h30m`, which `milliseconds` reads back.
    ///
    /// - Parameter parts: the most units to show; smaller ones are cut off.
    public static func text(ms: Int64, parts: Int = 5) -> String {
        precondition(ms >= 0)
        let units: [(String, Int64)] = [
            ("d", 86_400_000), ("h", 3_600_000), ("m", 60_000), ("s", 1_000), ("ms", 1),
        ]
        var rest = ms
        var text = ""
        for (name, unitMs) in units.drop(while: { $0.1 > ms }).prefix(parts) where rest >= unitMs {
            text += "\(rest / unitMs)\(name)"
            rest %= unitMs
        }
        return text.isEmpty ? "0s" : text
    }
}
