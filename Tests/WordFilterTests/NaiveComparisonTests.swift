import Foundation
import TestRun
import Testing
import WordFilter

/// Tries every entry at every position, over a small alphabet with a folding of its own.
private struct NaiveMatcher {
    typealias Text = [Unicode.Scalar]

    static let letters = Text("abAｂ𝐚1①赌賭博".unicodeScalars)
    static let separators = Text(" .".unicodeScalars)
    static let zeroWidth: Unicode.Scalar = "\u{200B}"
    static let folding: [Unicode.Scalar: Unicode.Scalar] = [
        "A": "a", "ｂ": "b", "𝐚": "a", "①": "1", "賭": "赌",
    ]

    let banned: [Text]
    let allowed: [Text]

    func masking(_ text: Text) -> String? {
        let protected = allowed.flatMap { matches(of: $0, in: text) }
        let masked = banned.flatMap { matches(of: $0, in: text) }.filter { !isPrice(text[$0]) }
            .filter { match in
                !protected.contains {
                    $0.contains(match.lowerBound) && $0.contains(match.upperBound)
                }
            }
        if masked.isEmpty { return nil }
        return text.indices.map { index in
            guard masked.contains(where: { $0.contains(index) }) else { return String(text[index]) }
            return text[index] == Self.zeroWidth ? "" : "*"
        }.joined()
    }

    private func isPrice(_ match: Text.SubSequence) -> Bool {
        let sides = match.filter { $0 != Self.zeroWidth }.map { Self.folding[$0] ?? $0 }
            .split(separator: ".", omittingEmptySubsequences: false)
        return sides.count == 2 && sides[1].count <= 2 && sides.joined().allSatisfy { $0 == "1" }
    }

    private func matches(of entry: Text, in text: Text) -> [ClosedRange<Int>] {
        let visible = text.indices.filter { text[$0] != Self.zeroWidth }
        let folded = visible.map { Self.folding[text[$0]] ?? text[$0] }
        func joins(_ left: Int, _ right: Int) -> Bool {
            guard left >= 0, right < folded.count else { return false }
            return ["ab", "1"].map(\.unicodeScalars).contains {
                $0.contains(folded[left]) && $0.contains(folded[right])
            }
        }
        return folded.indices.compactMap { start in
            var next = start
            for (offset, scalar) in entry.enumerated() {
                let gap = folded[next...].prefix { Self.separators.contains($0) }.count
                guard gap <= (offset == 0 ? 0 : 3) else { return nil }
                next += gap
                guard next < folded.count, folded[next] == Self.folding[scalar] ?? scalar else {
                    return nil
                }
                next += 1
            }
            if joins(start - 1, start) || joins(next - 1, next) { return nil }
            return visible[start]...visible[next - 1]
        }
    }
}

@Suite("Comparison with a naive matcher")
struct NaiveComparisonTests {
    @Test("random lists and texts are masked as the naive matcher masks them")
    func agrees() throws {
        let seed = testSeed
        print("replay with DOWNPOUR_SEED=\(seed)")
        var random = SeededRandom(state: seed)
        func draw(_ alphabet: NaiveMatcher.Text, _ length: ClosedRange<Int>) -> NaiveMatcher.Text {
            (0..<Int.random(in: length, using: &random)).map { _ in
                alphabet.randomElement(using: &random)!
            }
        }
        func string(_ text: NaiveMatcher.Text) -> String { String(String.UnicodeScalarView(text)) }

        var maskedCount = 0
        for round in 0..<300 {
            let naive = NaiveMatcher(
                banned: (0...round % 20).map { _ in draw(NaiveMatcher.letters, 1...5) },
                allowed: (0..<round % 7).map { _ in draw(NaiveMatcher.letters, 2...4) })
            let lines = naive.banned.map(string) + naive.allowed.map { "+" + string($0) }
            let filter = try WordFilter(lines.joined(separator: "\n"))
            let alphabet =
                NaiveMatcher.letters + [NaiveMatcher.zeroWidth]
                + repeatElement(NaiveMatcher.separators, count: 1 + round % 3).joined()
            for _ in 0..<20 {
                let text = draw(alphabet, 0...40)
                let expected = naive.masking(text)
                try #require(
                    filter.masking(string(text)) == expected,
                    "seed \(seed), list \(lines), text \(string(text).debugDescription)")
                if expected != nil { maskedCount += 1 }
            }
        }
        // Both outcomes must be common among the 6,000 texts, or the comparison shows little.
        #expect((1000...5500).contains(maskedCount))
    }
}
