/// A name of at most 16 bytes with its ASCII letters in lower case, in two words: commands and
/// keywords are compared without regard to case and without a `String`.
public struct NameKey: Hashable, Comparable, Sendable {
    public var low: UInt64
    public var high: UInt64

    /// - Returns: nil where the range is empty or longer than 16 bytes, or holds a zero byte.
    public init?(_ bytes: RawSpan, _ range: Range<Int>) {
        guard !range.isEmpty, range.count <= 16 else { return nil }
        let middle = min(range.lowerBound + 8, range.upperBound)
        guard let low = Self.word(bytes, range.lowerBound..<middle),
            let high = Self.word(bytes, middle..<range.upperBound)
        else { return nil }
        self.low = low
        self.high = high
    }

    /// Up to eight bytes with their letters in lower case; nil if one of them is zero.
    @inline(__always)
    private static func word(_ bytes: RawSpan, _ range: Range<Int>) -> UInt64? {
        let ones: UInt64 = 0x0101_0101_0101_0101
        let mask = ~(UInt64.max << UInt64(8 * range.count))
        var word: UInt64 = 0
        if bytes.byteCount - range.lowerBound >= 8 {
            word = bytes.unsafeLoadUnaligned(fromByteOffset: range.lowerBound, as: UInt64.self)
            word = UInt64(littleEndian: word) & mask
        } else {
            for index in range.reversed() { word = (word << 8) | UInt64(bytes.byte(index)) }
        }
        // In these sums, the top bit of a byte says that it has reached a bound.
        let (low, tops) = (word & (0x7f * ones), 0x80 * ones)
        guard ((low + 0x7f * ones) | word) & tops & mask == tops & mask else { return nil }
        let upper = (low + (0x80 - 0x41) * ones) & ~(low + (0x80 - 0x5b) * ones) & ~word & tops
        return word | (upper >> 2)
    }

    /// - Precondition: 1–16 bytes, none of them zero.
    public init(_ text: String) {
        let bytes = Array(text.utf8)
        guard let key = NameKey(bytes.span.bytes, 0..<bytes.count) else {
            preconditionFailure("not a name: \(text)")
        }
        self = key
    }

    public static func < (a: NameKey, b: NameKey) -> Bool {
        a.low != b.low ? a.low < b.low : a.high < b.high
    }
}

/// Finds the value of a name in O(log n), allocating nothing.
public struct NameTable<Value: Sendable>: Sendable {
    private let keys: [NameKey]
    @usableFromInline let values: [Value]

    public init(_ entries: [(String, Value)]) {
        let sorted = entries.map { (NameKey($0.0), $0.1) }.sorted { $0.0 < $1.0 }
        keys = sorted.map(\.0)
        values = sorted.map(\.1)
        for index in keys.indices.dropFirst() { precondition(keys[index - 1] != keys[index]) }
    }

    @inlinable
    public subscript(_ bytes: RawSpan, _ range: Range<Int>) -> Value? {
        guard let key = NameKey(bytes, range) else { return nil }
        return self[key]
    }

    @inlinable
    public subscript(_ key: NameKey) -> Value? { index(of: key).map { values[$0] } }

    @usableFromInline
    func index(of key: NameKey) -> Int? {
        var low = 0
        var high = keys.count
        while low < high {
            let middle = (low + high) / 2
            if keys[middle] < key { low = middle + 1 } else { high = middle }
        }
        return low < keys.count && keys[low] == key ? low : nil
    }
}
