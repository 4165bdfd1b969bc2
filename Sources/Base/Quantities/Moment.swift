/// The time at which a pool opens or closes, as an operator wrote it.
public enum Moment: Hashable, Sendable {
    /// Written as 0: open from the start, or no end.
    case unset
    case at(unixMs: Int64)
    /// Counted from the time at which the command first takes effect.
    case after(ms: Int64)

    public enum Role: Sendable { case opening, closing }

    /// From the year 2000 to the last 13-digit number, in 2286.
    private static let plausibleMs: Range<Int64> = 946_684_800_000..<10_000_000_000_000
    /// The furthest relative time: 3,660 days.
    public static let furthestMs: Int64 = 3_660 * 86_400_000

    /// Reads Unix milliseconds, `2026-12-31T20:00:00+08:00`, `+5m`, `0`, and `now` or `never`.
    ///
    /// The result does not depend on any clock, so a retry reads the same.
    public init(_ text: some StringProtocol, as role: Role) throws(QuantityError) {
        var scanner = TextScanner(text)
        let word = scanner.restText.lowercased()
        if word == (role == .opening ? "now" : "never") {
            self = .unset
        } else if word == "now" {
            throw QuantityError(text, "is not a closing time; use the close command to close now")
        } else if scanner.take("+", "now+") {
            let ms = try Durations.milliseconds("+" + scanner.restText)
            guard ms <= Self.furthestMs, ms > 0 || role == .opening else {
                throw QuantityError(text, mustBe: "+1ms to +3660d")
            }
            self = .after(ms: ms)
        } else if let number = scanner.number(), scanner.isAtEnd {
            guard let ms = number.times(1), ms == 0 || Self.isPlausible(ms, role) else {
                throw Self.implausible(text, number)
            }
            self = ms == 0 ? .unset : .at(unixMs: ms)
        } else {
            let ms = try Timestamps.unixMs(text)
            guard Self.isPlausible(ms, role) else {
                throw QuantityError(text, "is not between the years 2000 and 2286; check the year")
            }
            self = .at(unixMs: ms)
        }
    }

    /// Programs also write "no end" as a year from 2999 to 9999, or as JavaScript's largest integer.
    private static func isPlausible(_ ms: Int64, _ role: Role) -> Bool {
        if plausibleMs.contains(ms) { return true }
        let farYears: ClosedRange<Int64> = 32_472_057_600_000...253_402_387_200_000
        let largest: Int64 = 1 << 53
        return role == .closing && (farYears.contains(ms) || ms == largest || ms == largest - 1)
    }

    private static func implausible(_ text: some StringProtocol, _ number: Numeral) -> QuantityError
    {
        let whole = (0..<number.places).reduce(number.digits) { digits, _ in digits / 10 }
        let value = Int64(clamping: whole)
        let readings: [(unit: String, ms: Int64)] = [
            ("seconds", min(value, Int64.max / 1_000) * 1_000), ("microseconds", value / 1_000),
            ("nanoseconds", value / 1_000_000),
        ]
        if let reading = readings.first(where: { plausibleMs.contains($0.ms) }) {
            return QuantityError(
                text,
                "looks like \(reading.unit), but times are Unix milliseconds; write \(reading.ms) "
                    + "or \(Timestamps.text(reading.ms))")
        }
        return QuantityError(
            text,
            "is not a time in whole Unix milliseconds between the years 2000 and 2286; write 13 "
                + "digits, \(Timestamps.example), or +5m for a time from now")
    }
}
