import Testing
import WordFilter

@Suite("The list file")
struct WordListTests {
    static func utf16(_ text: String, littleEndian: Bool) -> [UInt8] {
        text.utf16.map { littleEndian ? $0 : $0.byteSwapped }.flatMap {
            [UInt8($0 & 0xFF), UInt8($0 >> 8)]
        }
    }

    static let texts = [
        "spam\n大麻\n+大麻哈鱼", "\u{FEFF}spam\r\n\r\n大麻\r\n+大麻哈鱼\r\n", "spam\r大麻\r+大麻哈鱼\r",
        "\u{FEFF}# ham\nspam # ham\n大麻#ham\n  ＃ham\n+大麻哈鱼", " spam\t\n\u{3000}大麻\n ＋ 大麻哈鱼 ",
        "\"spam\",,\n大麻，\n,,\n\"+大麻哈鱼\"", "spam\nSPAM\n大麻\n\u{FEFF}+大麻哈鱼\n-----\n\u{1A}",
    ]

    @Test("a list means the same however it was saved", arguments: texts)
    func reads(text: String) throws {
        let filter = try WordFilter(text)
        #expect(filter.count == 2)
        #expect(filter.masking("ham spam 大麻 大麻哈鱼") == "ham **** ** 大麻哈鱼")
    }

    static let appended =
        String(repeating: "spam\n", count: 30) + String(repeating: "ham ", count: 21)

    static let rejected: [([UInt8], WordListError)] = [
        (Array("spam\r\n\r\n".utf8) + [0xB6, 0xC4, 0xB2, 0xA9], .invalidEncoding(line: 3)),
        (utf16("spam\n", littleEndian: true), .invalidEncoding(line: 1)),
        (utf16("\u{FEFF}大麻", littleEndian: false), .invalidEncoding(line: 1)),
        (Array("spam\n+ # none".utf8), .emptyAllowedPhrase(line: 2)),
        (Array("ham\nspam\t3".utf8), .severalColumns(line: 2)),
        (Array("#\nspam,1\nham,2".utf8), .severalColumns(line: 2)),
        (Array("赌博、大麻".utf8), .severalColumns(line: 1)),
        (Array("# ours\n赌博 大麻".utf8), .severalColumns(line: 2)),
        (Array("赌博/大麻/枪支".utf8), .severalColumns(line: 1)),
        (Array("赌博\u{3000}大麻\n枪支\u{3000}发票".utf8), .severalColumns(line: 1)),
        (Array("spam scam fraud\n".utf8), .severalColumns(line: 1)),
        (Array("words\nspam,scam,fraud,ham,jam".utf8), .severalColumns(line: 2)),
        (Array(appended.utf8), .severalColumns(line: 31)),
        (Array("c#".utf8), .ambiguousComment(line: 1)),
        ([UInt8](repeating: 0x61, count: 1025), .lineTooLong(line: 1, bytes: 1025)),
    ]

    @Test("a bad list is rejected with its line", arguments: rejected)
    func rejects(file: [UInt8], error: WordListError) {
        #expect(throws: error) { try WordFilter(list: file) }
        #expect(error.description.hasPrefix("line "))
    }

    @Test("a phrase may contain a comma")
    func comma() throws {
        #expect(try WordFilter("spam\nbuy, win").masking("buy win") == "*******")
    }

    @Test(
        "a phrase, an address and a word that is spelt out are single entries",
        arguments: ["spam\nbuy cheap pills", "buycheappills", "www.pills.example", "p i l l s"])
    func phrases(list: String) throws {
        #expect(try WordFilter(list).masking("buy cheap pills at www.pills.example") != nil)
    }

    @Test("a reload needs a banned entry", arguments: ["", "\u{FEFF}\r\n", "# spam", "+大麻哈鱼"])
    func reload(list: String) throws {
        #expect(throws: WordListError.empty) {
            try WordFilter(list: Array(list.utf8), isReload: true)
        }
        #expect(try WordFilter(list: Array((list + "\nspam").utf8), isReload: true).count == 1)
    }

    @Test("the limits are exact")
    func limits() throws {
        #expect(try WordFilter(String(repeating: "a", count: WordFilter.maxLineBytes)).count == 1)
        let bytes = WordFilter.maxListBytes + 1
        #expect(throws: WordListError.fileTooLarge(bytes: bytes)) {
            try WordFilter(list: [UInt8](repeating: 0x0A, count: bytes))
        }
        #expect(throws: WordListError.tooManyEntries(line: WordFilter.maxEntries + 1)) {
            try WordFilter(String(repeating: "a\n", count: WordFilter.maxEntries + 1))
        }
    }

    @Test("a list of 100,000 entries finds each of them")
    func largeList() throws {
        let words = (0..<100_000).map { "词\($0 * 7)" }
        let filter = try WordFilter(words.joined(separator: "\r\n"))
        #expect(filter.count == words.count)
        #expect(words.allSatisfy { filter.masking($0) == String(repeating: "*", count: $0.count) })
        #expect(filter.masking("词71 词700000") == nil)
    }
}
