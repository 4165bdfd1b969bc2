/// The entries of a list file, folded into the keys of an automaton.
struct WordList {
    private(set) var keys: [Automaton.Key] = []
    private(set) var labels: [UInt32] = []

    /// True if a key contains separators, and so matches only text that has the same ones.
    private(set) var hasLiteralKeys = false

    /// The line of each key.
    private var lines: [Int] = []

    /// The first entry that has a comma or a similar delimiter inside it, or several Chinese words.
    private var firstDelimitedLine: Int?
    private var delimitedCount = 0
    /// The banned entry with the most words.
    private var widest = (line: 0, words: 0)

    init(_ text: [UInt8]) throws(WordListError) {
        guard text.count <= WordFilter.maxListBytes else { throw .fileTooLarge(bytes: text.count) }
        var start = 0
        var number = 1
        while start < text.count {
            let end = text[start...].firstIndex { $0 == 0x0A || $0 == 0x0D } ?? text.count
            try add(text[start..<end], number: number)
            start = end + (text[end...].starts(with: [0x0D, 0x0A]) ? 2 : 1)
            number += 1
        }
        // A phrase may contain a comma, but if most entries do, the file is a table.
        if let firstDelimitedLine, delimitedCount * 2 > keys.count {
            throw .severalColumns(line: firstDelimitedLine)
        }
        // A phrase is short, and stands among other entries. Otherwise the line is a list itself.
        if widest.words > min(2 * keys.count, WordFilter.maxPhraseWords) {
            throw .severalColumns(line: widest.line)
        }
    }

    private mutating func add(_ line: ArraySlice<UInt8>, number: Int) throws(WordListError) {
        // Zero bytes mean a binary file, or UTF-16.
        guard !line.contains(0), String(decoding: line, as: UTF8.self).utf8.elementsEqual(line)
        else { throw .invalidEncoding(line: number) }
        guard line.count <= WordFilter.maxLineBytes else {
            throw .lineTooLong(line: number, bytes: line.count)
        }
        let content = line.prefix { $0 != UInt8(ascii: "#") }
        var entry = Self.trimmed(FoldedText(content).tokens[...])
        // Prefixes are compared after folding, because Chinese input methods type ＃ and ＋.
        guard let first = entry.first, !first.isOne(of: "#") else { return }
        let isAllowed = first.isOne(of: "+")
        if isAllowed { entry = Self.trimmed(entry.dropFirst()) }
        if first.isOne(of: "\\"), entry.dropFirst().first?.isOne(of: "+") == true {
            entry.removeFirst()
        }
        guard let first = entry.first, let last = entry.last else {
            throw .emptyAllowedPhrase(line: number)
        }

        if line[first.bytes.lowerBound..<last.bytes.upperBound].contains(0x09) {
            throw .severalColumns(line: number)
        }
        if entry.count == 1, first.symbol.kind == .letter, content.count < line.count,
            first.bytes.upperBound == content.endIndex
        {
            throw .ambiguousComment(line: number)
        }
        guard keys.count < WordFilter.maxEntries else { throw .tooManyEntries(line: number) }
        let words = isAllowed ? [] : Self.words(of: entry)
        if words.count > widest.words { widest = (number, words.count) }
        if entry.contains(where: { $0.isOne(of: Self.delimiters) })
            || words.count(where: { $0.first?.symbol.kind == .unspaced }) > 1
        {
            firstDelimitedLine = firstDelimitedLine ?? number
            delimitedCount += 1
        }

        // Without their separators, "a$$" would ban "a" and "+pen is" would allow "penis".
        let isLiteral =
            isAllowed
            ? entry.contains { $0.symbol.kind == .separator }
            : first.symbol.kind == .separator || last.symbol.kind == .separator
        let start = labels.count
        for token in entry where isLiteral || token.symbol.kind != .separator {
            labels.append(token.symbol.value)
        }
        let isPunctuated = entry.contains { $0.symbol.kind == .separator && $0.symbol != .space }
        let banned: Automaton.Roles = isPunctuated ? [.banned, .punctuated] : .banned
        keys.append(.init(labels: start..<labels.count, roles: isAllowed ? .allowed : banned))
        lines.append(number)
        hasLiteralKeys = hasLiteralKeys || isLiteral
    }

    var hasBannedEntry: Bool { keys.contains { $0.roles.contains(.banned) } }

    /// The first few things in a valid list that its author is unlikely to have meant.
    var warnings: [String] {
        guard hasBannedEntry else {
            return ["the list has no banned entry, so nothing is filtered"]
        }
        var allowedLines: [ArraySlice<UInt32>: Int] = [:]
        for (key, line) in zip(keys, lines) where key.roles == .allowed {
            allowedLines[labels[key.labels]] = line
        }
        var warnings: [String] = []
        for (key, line) in zip(keys, lines) where key.roles != .allowed && warnings.count < 10 {
            guard let other = allowedLines[labels[key.labels]] else { continue }
            warnings.append(
                "line \(other) allows what line \(line) bans, so line \(line) has no effect; "
                    + "to ban text that starts with '+', write '\\+'")
        }
        return warnings
    }

    private static let delimiters = ",;|、"

    /// The parts that could be entries of their own. Single characters are a word that is spelt out,
    /// and punctuation between letters belongs to a word, as in an address.
    private static func words(
        of entry: ArraySlice<FoldedText.Token>
    ) -> [ArraySlice<FoldedText.Token>] {
        let isUnspaced = entry.contains { $0.symbol.kind == .unspaced }
        return entry.split {
            $0.symbol.kind == .separator
                && (isUnspaced || $0.symbol == .space || $0.isOne(of: delimiters))
        }.filter { $0.count > 1 }
    }

    /// Removes spaces, and the empty cells and quotes that spreadsheets write around an entry.
    private static func trimmed(
        _ tokens: ArraySlice<FoldedText.Token>
    ) -> ArraySlice<FoldedText.Token> {
        func isPadding(_ token: FoldedText.Token) -> Bool {
            token.symbol == .space || token.isOne(of: delimiters) || token.isOne(of: "\"")
        }
        var tokens = tokens.drop(while: isPadding)
        while let last = tokens.last, isPadding(last) { tokens.removeLast() }
        return tokens
    }
}

extension FoldedText.Token {
    func isOne(of separators: String) -> Bool {
        symbol.kind == .separator && separators.unicodeScalars.contains { $0.value == symbol.value }
    }
}
