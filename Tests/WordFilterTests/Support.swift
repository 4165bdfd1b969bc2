import WordFilter

extension WordFilter {
    init(_ list: String) throws(WordListError) { try self.init(list: Array(list.utf8)) }

    func masking(_ text: String) -> String? {
        masking(Array(text.utf8)).map { String(decoding: $0, as: UTF8.self) }
    }
}

/// SplitMix64, so that a random test replays from its seed.
struct SeededRandom: RandomNumberGenerator {
    var state: UInt64

    mutating func next() -> UInt64 {
        state &+= 0x9E37_79B9_7F4A_7C15
        var bits = (state ^ (state >> 30)) &* 0xBF58_476D_1CE4_E5B9
        bits = (bits ^ (bits >> 27)) &* 0x94D0_49BB_1331_11EB
        return bits ^ (bits >> 31)
    }
}
