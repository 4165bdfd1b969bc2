/// Finds and masks banned words in chat text.
///
/// Entries and text are folded alike: case, width, accents, traditional Chinese characters, and
/// styled letters and digits. Zero-width characters are ignored, and up to ``maxGap`` separators
/// may stand between two characters of a word. In scripts that use spaces, entries match whole
/// words. A match that lies inside an allowed phrase does not count.
public struct WordFilter: Sendable {
    /// The largest list file, in bytes.
    public static let maxListBytes = 16 << 20
    /// The most entries in a list, banned and allowed together.
    public static let maxEntries = 500_000
    /// The longest line of a list, in bytes of UTF-8.
    public static let maxLineBytes = 1024
    /// The most words in one banned entry.
    public static let maxPhraseWords = 20
    /// The most separators that may stand between two characters of a match.
    public static let maxGap = 3

    /// Likely mistakes in the list, for the caller to log.
    public let warnings: [String]

    private let automaton: Automaton
    private let hasLiteralKeys: Bool

    /// Builds a filter from the bytes of a list file in UTF-8.
    ///
    /// The file has one entry a line. `#` begins a comment and `+phrase` allows a phrase. A large
    /// list takes a noticeable time to build, so do not call this on an event loop.
    ///
    /// - Parameter isReload: true if it replaces a list. It must then ban something, because an empty
    ///   file is usually one that is being written, or whose download has failed.
    public init(list: [UInt8], isReload: Bool = false) throws(WordListError) {
        let entries = try WordList(list)
        if isReload, !entries.hasBannedEntry { throw .empty }
        automaton = Automaton(keys: entries.keys, labels: entries.labels)
        hasLiteralKeys = entries.hasLiteralKeys
        warnings = entries.warnings
    }

    /// The number of banned entries. Entries that fold to the same text count once.
    public var count: Int { automaton.bannedCount }

    /// Returns UTF-8 `text` with one `*` for each visible character of each match, or nil if
    /// nothing in it is banned. The result is never longer than `text`.
    ///
    /// - Complexity: linear in the length of the text plus the number of candidate matches.
    public func masking(_ text: [UInt8]) -> [UInt8]? {
        let folded = FoldedText(text[...])
        var matches = Matches()
        scan(folded, skippingSeparators: true, into: &matches)
        if hasLiteralKeys { scan(folded, skippingSeparators: false, into: &matches) }
        // A scan of its own, because a banned word can also be inside the brackets of a sticker.
        if let bare = folded.withFillersAsSeparators() {
            scan(bare, skippingSeparators: true, into: &matches)
        }
        let banned = matches.bannedOutsideAllowed()
        return banned.isEmpty ? nil : Self.mask(banned, in: text)
    }

    /// Byte ranges of the text.
    private struct Matches {
        var banned: [Range<Int>] = []
        var allowed: [Range<Int>] = []

        /// The banned ranges that no allowed range contains, in the order of their starts.
        func bannedOutsideAllowed() -> [Range<Int>] {
            if banned.isEmpty { return [] }
            var phrases = allowed.sorted { $0.lowerBound < $1.lowerBound }[...]
            var allowedEnd = 0
            return banned.sorted { $0.lowerBound < $1.lowerBound }.filter { match in
                while let phrase = phrases.first, phrase.lowerBound <= match.lowerBound {
                    allowedEnd = max(allowedEnd, phrase.upperBound)
                    phrases.removeFirst()
                }
                return match.upperBound > allowedEnd
            }
        }
    }

    private func scan(_ text: FoldedText, skippingSeparators: Bool, into matches: inout Matches) {
        // The indices of the tokens that the automaton has read, to find where a match starts.
        var read: [Int] = []
        read.reserveCapacity(text.tokens.count)
        var state = Automaton.root
        var gap = 0
        for (index, token) in text.tokens.enumerated() {
            if skippingSeparators, token.symbol.kind == .separator {
                gap += token.width
                if gap > Self.maxGap { state = Automaton.root }
                continue
            }
            gap = 0
            read.append(index)
            state = automaton.next(from: state, token.symbol.value)
            guard text.isBoundary(before: index + 1) else { continue }
            // The longest match of each role contains all shorter ones that end here.
            var wanted: Automaton.Roles = [.banned, .allowed]
            automaton.forEachKey(endingAt: state) { length, roles in
                var found = roles.intersection(wanted)
                let first = read[read.count - length]
                guard !found.isEmpty, text.isBoundary(before: first) else { return }
                if index - first >= length, !roles.contains(.punctuated),
                    text.isAccidental(first...index)
                {
                    found.remove(.banned)
                }
                let bytes = text.tokens[first].bytes.lowerBound..<token.bytes.upperBound
                if found.contains(.banned) { matches.banned.append(bytes) }
                if found.contains(.allowed) { matches.allowed.append(bytes) }
                wanted.subtract(found)
            }
        }
    }

    /// Replaces `ranges`, which are in the order of their starts and may overlap.
    private static func mask(_ ranges: [Range<Int>], in text: [UInt8]) -> [UInt8] {
        let table = FoldingTable.shared
        var result: [UInt8] = []
        result.reserveCapacity(text.count)
        var done = 0
        for range in ranges where range.upperBound > done {
            let start = max(done, range.lowerBound)
            result += text[done..<start]
            FoldedText.forEachScalar(in: text[start..<range.upperBound]) { scalar, _ in
                let kind = table[scalar].kind
                if kind != .mark, kind != .invisible { result.append(UInt8(ascii: "*")) }
            }
            done = range.upperBound
        }
        result += text[done...]
        return result
    }
}
