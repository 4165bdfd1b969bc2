import EdgeMemory
import EdgeTypes
import Quantities

/// Counts, amounts and times in arguments. Plain digits in range are read without allocating.
extension RESPRequests {
    static func integer(
        _ bytes: RawSpan, _ range: Range<Int>, _ bounds: ClosedRange<Int64>, _ what: String
    ) throws(RESPRefusal) -> Int64 {
        if let value = RESPNumber.signed(bytes, range), bounds.contains(value) { return value }
        return try quantity(bytes, range, what) { text throws(QuantityError) in
            try Counts.read(text, in: bounds)
        }
    }

    static func money(
        _ bytes: RawSpan, _ range: Range<Int>, least: Fen, _ what: String
    ) throws(RESPRefusal) -> Fen {
        let bounds = least...Limits.amountFen
        if let value = RESPNumber.signed(bytes, range), bounds.contains(value) { return value }
        return try quantity(bytes, range, what) { text throws(QuantityError) in
            try Money.fen(text, in: bounds)
        }
    }

    /// - Returns: a Unix time, 0, or a `RelativeTime`.
    static func time(
        _ bytes: RawSpan, _ range: Range<Int>, _ role: Moment.Role
    ) throws(RESPRefusal) -> UnixMs {
        try quantity(bytes, range, role == .opening ? "OPENS" : "CLOSES") {
            text throws(QuantityError) in RelativeTime.encoded(try Moment(text, as: role))
        }
    }

    static func holdMs(_ bytes: RawSpan, _ range: Range<Int>, _ what: String = "HOLD")
        throws(RESPRefusal) -> Int64
    {
        try quantity(bytes, range, what) { text throws(QuantityError) in
            try Durations.seconds(text, in: 1...(Limits.holdMs / 1_000)) * 1_000
        }
    }

    /// `name=weight,name=weight…`
    static func regions(
        _ bytes: RawSpan, _ range: Range<Int>
    ) throws(RESPRefusal) -> [RegionShare] {
        let weights = try quantity(bytes, range, "REGIONS") { text throws(QuantityError) in
            try Counts.weights(text)
        }
        guard (1...Limits.regions).contains(weights.count) else {
            throw .argument("REGIONS must be name=weight,… of at most \(Limits.regions)")
        }
        var shares: [RegionShare] = []
        for (text, weight) in weights {
            guard let name = Text64(text.utf8) else { throw .argument(PoolDraft.badRegion(text)) }
            shares.append(RegionShare(name: name, weight: UInt32(weight)))
        }
        return shares
    }

    private static func quantity<Result>(
        _ bytes: RawSpan, _ range: Range<Int>, _ what: String,
        _ read: (String) throws(QuantityError) -> Result
    ) throws(RESPRefusal) -> Result {
        let text = bytes.extracting(range).withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
        do {
            return try read(text)
        } catch {
            throw .argument("\(what): \(error)")
        }
    }
}
