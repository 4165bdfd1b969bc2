import Quantities
import Testing

@Suite("Times, money, durations and counts")
struct QuantitiesTests {
    /// Checks a table whose lines are `text => number`, or `text => words of the error`.
    private func check(_ table: String, _ read: (String) throws -> Int64) {
        for line in table.split(separator: "\n") {
            let cells = line.split(separator: " => ").map(String.init)
            do {
                let value = try read(cells[0])
                #expect(value == Int64(cells[1]), "\(line)")
            } catch {
                let message = "\(error)"
                #expect(Int64(cells[1]) == nil, "\(line): \(message)")
                #expect(message.firstRange(of: cells[1]) != nil, "\(line): \(message)")
            }
        }
    }

    @Test("an amount is whole fen, or yuan with a unit")
    func money() {
        check(
            """
            0450 => 450
            1_000_000 => 1000000
            ¥1,000.00 => 100000
            ￥１，０００．５ => 100050
            RMB 0.07 => 7
            500.50 cny => 50050
            ¥199元 => 19900
            1.5万元 => 1500000
            88分 => 88
            1000.00 => fen or yuan
            1万 => fen or yuan
            ¥1.000 => too many decimals
            0.5 fen => too many decimals
            ¥12,50 => not an amount
            ¥5 fen => not an amount
            $5 => not an amount
            -5 => not an amount
            ¥9223372036854775807 => must be 0 to
            """
        ) { try Money.fen($0) }
        #expect(Money.text(123_456_705) == "¥1,234,567.05")
        #expect(Money.text(-5) == "-¥0.05")
    }

    @Test("a count is decimal and whole")
    func counts() {
        check(
            """
            0200 => 200
            1,000,000 => 1000000
            2.5k => 2500
            10万 => 100000
            1.5E+06 => 1500000
            10.0 => 10
            1.000 => ambiguous
            1.5 => not a whole number
            1,5 => not a count
            10m => not a count
            0x10 => not a count
            99999999999999999999 => not a count
            18446744073709551615G => too large
            """
        ) { try Counts.read($0) }
        check("64M => 64000000\n64MiB => 67108864\n1.5 => not a size") {
            try Counts.bytes($0, in: 0...Int64.max)
        }
    }

    @Test("a hold is seconds or a duration, and never milliseconds")
    func holds() {
        check(
            """
            900 => 900
            86400 => 86400
            2160000 => 2160000
            1h30m => 5400
            15 minutes => 900
            15分钟 => 900
            PT15M => 900
            900000s => 900000
            900000 => write 15m
            86400000 => write 1d
            15M => minutes or months
            1h30 => has no unit
            30m1h => not a duration
            1500ms => not whole seconds
            999999d => must be 1 to 2592000
            9999999d => too long
            31d => must be 1 to 2592000
            """
        ) { try Durations.seconds($0, in: 1...2_592_000) }
    }

    @Test("a time is Unix milliseconds, or has a date and a zone")
    func times() {
        check(
            """
            0 => 0
            now => 0
            +5m => -300000
            1798718400000 => 1798718400000
            2026-12-31T20:00:00+08:00 => 1798718400000
            2026/12/31 20:00 GMT+8 => 1798718400000
            2026-12-31 06:30:00 -0530 => 1798718400000
            2026-12-31T12:00:00.123456Z => 1798718400123
            2026-12-31T20:00+08:00[Asia/Shanghai] => 1798718400000
            2028-02-29T00:00:00Z => 1835395200000
            1798718400 => looks like seconds
            1798718400.25 => looks like seconds
            1798718400000000 => looks like microseconds
            1798718400000000000 => looks like nanoseconds
            3600 => +5m
            20261231200000 => between the years
            9007199254740991 => looks like microseconds
            19:30 => needs a date and a zone
            2026-12-31 => no time of day
            2026-12-31 20:00 => has no zone
            2026-12-31 20:00 CST => zone's offset
            2026-12-31T20:00:00Z+08:00 => zone's offset
            2100-02-29T00:00:00Z => does not exist
            2026-13-01T00:00:00Z => does not exist
            0026-12-31T00:00:00Z => check the year
            01/02/2027 10:00Z => year first
            5m => put + before it
            +300 => has no unit
            never => not a time
            """
        ) {
            switch try Moment($0, as: .opening) {
            case .unset: 0
            case .at(let unixMs): unixMs
            case .after(let ms): -ms
            }
        }
    }

    @Test("a closing time may be written as never, or as the far future")
    func noEnd() throws {
        #expect(try Moment("never", as: .closing) == .unset)
        _ = try Moment("9999-12-31T23:59:59Z", as: .closing)
        _ = try Moment("9007199254740991", as: .closing)
        #expect(throws: QuantityError.self) { try Moment("now", as: .closing) }
    }

    @Test("a printed time reads back, in any zone")
    func roundTrip() throws {
        for step in Int64(0)..<1_000 {
            let unixMs: Int64 = step * 7_654_321_987
            let text = Timestamps.text(unixMs, offsetMinutes: step % 105 * 15 - 720)
            #expect(try Timestamps.unixMs(text) == unixMs, "\(text)")
        }
    }
}
