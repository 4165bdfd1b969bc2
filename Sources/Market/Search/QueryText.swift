import Foundation

/// What the text of a search means.
///
/// Other spellings are added to the query, not to the index. So a new alias works at once.
struct QueryText {
    private typealias Scalars = [Unicode.Scalar]

    /// The most list entries that one word may stand for.
    private static let maxMeanings = 6
    /// Lucene takes 1,024 terms in a query, and words are in it twice.
    private static let maxTerms = 250

    /// An entry must match each of them.
    private(set) var words: [Match] = []
    let bounds: [SearchQuery.Bounds]

    private let isForCars: Bool
    private let lexicon: Lexicon
    /// Simplified, and without the ranges.
    private let text: String
    /// The typed form of each simplified character, since some have several traditional ones.
    private let asTyped: [Character: Character]
    /// The letters at the end of the text.
    private let ending: String

    /// The text of a search for cars.
    init(_ typed: String, _ lexicon: Lexicon) { self.init(typed, lexicon, hasRanges: true) }

    /// The text of a search for products, hosts or shows.
    init(_ typed: String, hasPrices: Bool) { self.init(typed, nil, hasRanges: hasPrices) }

    private init(_ typed: String, _ lexicon: Lexicon?, hasRanges: Bool) {
        let isForCars = lexicon != nil
        self.isForCars = isForCars
        self.lexicon = lexicon ?? Lexicon()
        let folded = Self.string(Terms.folded(typed))
        let simplified = Spelling.simplified(folded)
        asTyped = Dictionary(zip(simplified, folded)) { first, _ in first }
        let last = simplified.reversed().drop(while: \.isWhitespace)
        ending = String(last.prefix { $0.isASCII && $0.isLetter }.reversed())
        var text = simplified
        bounds = hasRanges ? TypedRanges.extract(from: &text, forCars: isForCars) : []
        self.text = text
        words = (isForCars ? read(Array(text.unicodeScalars)) : clauses(text)).distinct
        if (words.isEmpty && bounds.isEmpty) || Match.all(words).termCount > Self.maxTerms {
            words = Terms.clauses(typed, forCars: isForCars).map { .anyOf($0.map(Match.term)) }
        }
    }

    /// Words to try in turn if nothing is found.
    var otherReadings: [[Match]] { (isForCars ? [] : looserReadings) + completions }

    /// The text without the words of a question, which come second because 美的 is a name. Then the
    /// last and the first character of each longer word apart, so that 龙井茶 finds 龙井 绿茶.
    /// Then without the last character, which often only names the kind, so that it finds 西湖龙井.
    private var looserReadings: [[Match]] {
        let parts = SpokenWords.removed(from: text, forCars: false).split(separator: " ")
        let ways: [(Substring) -> String] = [
            { String($0) }, { "\($0.dropLast()) \($0.suffix(1))" },
            { "\($0.prefix(1)) \($0.dropFirst())" }, { String($0.dropLast()) },
        ]
        let readings = ways.map { way in
            parts.flatMap { part in
                let isLong = part.count > 2 && part.unicodeScalars.allSatisfy(Terms.isIdeograph)
                return clauses(isLong ? way(part) : String(part))
            }
        }
        return readings.distinct.filter {
            !$0.isEmpty && $0 != words && Match.all($0).termCount <= Self.maxTerms
        }
    }

    /// The last word as the start of a listed name, and as the start of any word, which costs an
    /// engine more.
    private var completions: [[Match]] {
        guard ending.count >= 2, words.last == .term(ending) else { return [] }
        let names = lexicon.entries(startingWith: ending, limit: Self.maxMeanings)
        // No facet's term starts with three letters.
        let ends = [any(of: names.flatMap(\.spellings)), ending.count >= 3 ? .prefix(ending) : nil]
        return ends.compactMap { $0 }.map { words.dropLast() + [$0] }
    }

    /// Takes the longest listed name at each place, and the text between names as plain words.
    private func read(_ text: Scalars) -> [Match] {
        var words: [Match] = []
        var (done, start) = (0, 0)
        while start < text.count {
            guard start == done || Self.isBoundary(start, in: text),
                let (end, spellings) = name(at: start, in: text),
                let name = any(of: [Self.string(text[start..<end])] + spellings)
            else {
                start += 1
                continue
            }
            words += plain(Self.string(text[done..<start])) + [name]
            (done, start) = (end, end)
        }
        return words + plain(Self.string(text[done...]))
    }

    private func name(at start: Int, in text: Scalars) -> (end: Int, spellings: [String])? {
        guard Terms.isLetterOrDigit(text[start]) else { return nil }
        var key = ""
        var longest: (Int, [String])?
        let places = (start..<text.count).lazy.filter { Terms.isLetterOrDigit(text[$0]) }
        for (count, index) in zip(0..<max(lexicon.longestKey, SpokenWords.longestKey), places) {
            key.unicodeScalars.append(text[index])
            // Pinyin is typed without a space before a series: baomax3.
            let isBeforeSeries =
                count >= 3 && index + 2 < text.count && Terms.isDigit(text[index + 2])
                && !Terms.isDigit(text[index + 1])
            guard count > 0, isBeforeSeries || Self.isBoundary(index + 1, in: text) else {
                continue
            }
            let listed = lexicon.entries(forKey: key).prefix(Self.maxMeanings).flatMap(\.spellings)
            let meant = (SpokenWords.meanings[key] ?? []).flatMap { lexicon.spellings(.tags, $0) }
            if !listed.isEmpty || !meant.isEmpty { longest = (index + 1, listed + meant) }
        }
        return longest
    }

    /// False inside a word of letters, or inside a number.
    private static func isBoundary(_ index: Int, in text: Scalars) -> Bool {
        guard index > 0, index < text.count else { return true }
        return Terms.isDigit(text[index - 1]) != Terms.isDigit(text[index])
            || text[(index - 1)...index].contains {
                !Terms.isLetterOrDigit($0) || Terms.isIdeograph($0)
            }
    }

    private func plain(_ text: String) -> [Match] {
        let bare = SpokenWords.removed(from: text, forCars: true)
        return bare.split(separator: " ").flatMap { part -> [Match] in
            // What is left of 宝马车 after the name.
            let hasFiller =
                part.first == "车"
                && part.unicodeScalars.dropFirst().first.map(Terms.isIdeograph) != true
            let word = String(hasFiller ? part.dropFirst() : part)
            guard Self.numberForms(word).count > 1 else { return clauses(word) }
            return any(of: [word]).map { [$0] } ?? []
        }
    }

    /// 三系 and 3系, or 7座 and 七座.
    private static func numberForms(_ word: String) -> [String] {
        let numerals = TypedRanges.numerals
        let arabic = word.map { numerals.firstIndex(of: $0).map { Character("\($0)") } ?? $0 }
        let chinese = zip(word, word.dropFirst() + " ").map { character, next in
            "系座驱厢门缸代".contains(next)
                ? Int(String(character)).map { numerals[$0] } ?? character : character
        }
        return [word, String(arabic), String(chinese)].distinct
    }

    private func any(of spellings: [String]) -> Match? {
        let ways = spellings.distinct.flatMap(Self.numberForms).map(clauses).filter { !$0.isEmpty }
        return ways.isEmpty ? nil : .anyOf(ways.map(Match.allOf))
    }

    private func clauses(_ text: String) -> [Match] {
        let traditional = Dictionary(zip(text, Spelling.traditional(text))) { first, _ in first }
        return Terms.clauses(text, forCars: isForCars).map { terms in
            let others = [asTyped, traditional].flatMap { script in
                terms.map { term in String(term.map { script[$0] ?? $0 }) }
            }
            // A term must stay free of the engines' syntax, whatever ICU has made of it.
            let valid = others.filter { $0.unicodeScalars.allSatisfy(Terms.isLetterOrDigit) }
            return .anyOf((terms + valid).map(Match.term))
        }
    }

    private static func string(_ scalars: some Sequence<Unicode.Scalar>) -> String {
        String(String.UnicodeScalarView(scalars))
    }
}
