/// A folded character and its role in matching, packed into 32 bits.
struct Symbol: Equatable {
    enum Kind: UInt8 {
        /// A space, punctuation, an emoji or any other character that is not part of a word.
        case separator
        /// A letter of a script that puts spaces between words, such as Latin.
        case letter
        case digit
        /// A character of a script without reliable word boundaries, such as Chinese.
        case unspaced
        /// The apostrophe of an English contraction, which is part of its word.
        case contraction
        /// An accent or other modifier of the preceding character. Matching ignores it.
        case mark
        /// A zero-width or control character. Matching ignores it.
        case invisible
        /// Folds to several symbols; `value` is an index into `FoldingTable.expansions`.
        case expansion
    }

    private let bits: UInt32

    init(_ kind: Kind, _ value: UInt32) { bits = (UInt32(kind.rawValue) << 24) | value }

    var kind: Kind { Kind(rawValue: UInt8(bits >> 24))! }
    var value: UInt32 { bits & 0xFF_FFFF }

    /// Every kind of white space, dash and underscore folds to this symbol.
    static let space = Symbol(.separator, 0x20)
    static let apostrophe = Symbol(.separator, 0x27)
}

/// The symbol of every code point, unpacked from `FoldingData` on first use (about 800 KB).
struct FoldingTable {
    static let shared = FoldingTable()

    /// The table ends with the Han ideographs.
    private static let size = 0x32400

    private var symbols = (0..<UInt32(size)).map { Symbol(.separator, $0) }
    private(set) var expansions: [[Symbol]] = []

    subscript(scalar: UInt32) -> Symbol {
        if scalar < Self.size { return symbols[Int(scalar)] }
        // Tags and variation selectors.
        return Symbol((0xE0000...0xE0FFF).contains(scalar) ? .mark : .separator, scalar)
    }

    private init() {
        classify(FoldingData.marks, as: .mark)
        classify(FoldingData.invisible, as: .invisible)
        classify(FoldingData.letters, as: .letter)
        classify(FoldingData.unspaced, as: .unspaced)
        classify("30-39", as: .digit)
        // A target never folds further, so the order of the mappings does not matter.
        for item in Self.items(FoldingData.mappings) {
            let sides = item.split(separator: UInt8(ascii: ":"))
            let sources = Self.range(sides[0])
            let targets = sides[1].split(separator: UInt8(ascii: ",")).map(Self.number)
            if targets.count == 1 {
                for (offset, source) in sources.enumerated() {
                    symbols[source] = symbols[targets[0] + offset]
                }
            } else {
                symbols[sources.lowerBound] = Symbol(.expansion, UInt32(expansions.count))
                expansions.append(targets.map { symbols[$0] })
            }
        }
    }

    private mutating func classify(_ set: String, as kind: Symbol.Kind) {
        for item in Self.items(set) {
            for scalar in Self.range(item) { symbols[scalar] = Symbol(kind, UInt32(scalar)) }
        }
    }

    private static func items(_ data: String) -> [ArraySlice<UInt8>] {
        Array(data.utf8).split { $0 <= UInt8(ascii: " ") }
    }

    private static func range(_ item: ArraySlice<UInt8>) -> ClosedRange<Int> {
        let ends = item.split(separator: UInt8(ascii: "-")).map(number)
        return ends[0]...ends[ends.count - 1]
    }

    private static func number(_ digits: ArraySlice<UInt8>) -> Int {
        Int(String(decoding: digits, as: UTF8.self), radix: 16)!
    }
}
