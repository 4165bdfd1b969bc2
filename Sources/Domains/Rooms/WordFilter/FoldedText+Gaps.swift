// What may stand between the characters of a banned word, and what separates harmless ones.
extension FoldedText {
    /// The longest name of a sticker, as in [微笑] or [Facepalm].
    private static let maxStickerLength = 10

    /// True if a match only joins the end of one clause to the start of the next (太大，麻烦), or the
    /// two sides of a price's decimal point (6.9). Clauses meet in a word of two characters by
    /// chance, but hardly ever in a longer one.
    func isAccidental(_ match: ClosedRange<Int>) -> Bool {
        let parts = tokens[match].split { $0.symbol.kind == .separator }
        guard parts.count == 2 else { return false }
        let gap = tokens[parts[0].endIndex..<parts[1].startIndex]
        if parts.joined().allSatisfy({ $0.symbol.kind == .digit }) {
            return gap.count == 1 && gap.allSatisfy { $0.isOne(of: ".") } && parts[0].count <= 5
                && parts[1].count <= 2
        }
        let ends = [match.lowerBound - 1, match.lowerBound, match.upperBound, match.upperBound + 1]
        return parts.allSatisfy { $0.count == 1 } && gap.contains { $0.isOne(of: ",;!?。") }
            && ends.allSatisfy {
                tokens.indices.contains($0) && tokens[$0].symbol.kind == .unspaced
            }
    }

    /// The text with one separator for each sticker and each bare stroke; nil if it has neither.
    func withFillersAsSeparators() -> FoldedText? {
        guard tokens.indices.contains(where: { endOfFiller(at: $0) != nil }) else { return nil }
        var bare = self
        bare.tokens = []
        var index = 0
        while index < tokens.count {
            var token = tokens[index]
            if let end = endOfFiller(at: index) {
                token = Token(
                    symbol: .space, bytes: token.bytes.lowerBound..<tokens[end].bytes.upperBound)
                index = end
            }
            bare.tokens.append(token)
            index += 1
        }
        return bare
    }

    private func endOfFiller(at index: Int) -> Int? {
        switch Unicode.Scalar(tokens[index].symbol.value) {
        case "丶", "丨", "丿", "乀", "乁", "亅", "丷", "灬", "乛", "ヽ", "ゝ": return index
        case "[":
            let end = tokens[(index + 1)...].prefix(Self.maxStickerLength + 1)
                .firstIndex { $0.symbol.kind == .separator }
            return end.flatMap { tokens[$0].isOne(of: "]") ? $0 : nil }
        default: return nil
        }
    }
}
