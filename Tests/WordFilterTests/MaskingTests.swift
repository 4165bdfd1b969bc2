import Testing
import WordFilter

@Suite("Masking")
struct MaskingTests {
    /// An entry or several, a text, and the masked text or nil.
    typealias Case = (list: String, text: String, masked: String?)

    private func check(_ row: Case) throws {
        #expect(try WordFilter(row.list).masking(row.text) == row.masked)
    }

    static let folding: [Case] = [
        ("spam", "No SpAm, OK?", "No ****, OK?"), ("ＳＰＡＭ", "spam", "****"),
        ("spam", "Ｈｉ ｓｐａｍ！", "Ｈｉ ****！"), ("赌博", "這裡賭博嗎", "這裡**嗎"),
        ("賭博", "赌博", "**"), ("spam", "𝐬𝓹𝕒𝚖", "****"), ("spam", "ⓢⓅ⒜🄼", "****"),
        ("spam", "🅢🅿️🅰️🅜", "****"), ("spam", "ꜱᴘᴀᴍ", "****"), ("spam", "🇸🇵🇦🇲", "****"),
        ("spam", "ˢᵖᵃᵐ", "****"), ("spam", "s̶p̶a̶m̶!", "****!"), ("spam", "spám", "****"),
        ("café", "cafe\u{301}", "****"), ("12345", "①❷➂𝟒5️⃣", "*****"), ("110", "１⑩", "**"),
        ("123", "١٢٣", "***"), ("scheiße", "SCHEISSE", "********"), ("fix", "ﬁx", "**"),
        ("спам", "СПАМ", "****"), ("バカ", "ﾊﾞｶ", "***"), ("大麻", "⼤⿇", "**"),
        ("𠮷野", "𠮷野家", "**家"), ("spam", "spam™", "****™"),
        ("spam", "\u{200B}s\u{200B}p\u{200D}a\u{FEFF}\u{AD}m\u{200B}", "\u{200B}****\u{200B}"),
    ]

    @Test("entries and text are folded alike", arguments: folding)
    func folds(row: Case) throws { try check(row) }

    static let separators: [Case] = [
        ("赌博", "来赌 博吧", "来***吧"), ("赌博", "赌.-/博", "*****"), ("赌博", "赌.-/.博", nil),
        ("赌博", "赌   博", "*****"), ("赌博", "赌    博", nil), ("赌博", "赌👍🏽博", "***"),
        ("赌博", "赌a博", nil), ("赌博", "赌场博", nil), ("赌博", "。赌博。", "。**。"),
        ("赌博", "赌" + String(repeating: "\u{200B}", count: 100) + "博", "**"),
        ("赌 博", "赌博", "**"), ("free money", "FREE-money", "**********"),
        ("free money", "freemoney", "*********"), ("a$$", "a cat", nil),
        ("a$$", "an A＄$!", "an ***!"), ("🖕", "hi🖕🏽!", "hi*!"), ("c＃", "C# or c", "** or c"),
    ]

    @Test("a bounded number of separators is skipped", arguments: separators)
    func skipsSeparators(row: Case) throws { try check(row) }

    static let punctuation: [Case] = [
        ("大麻", "这件太大，麻烦换小一号", nil), ("大麻", "太大! 麻烦了", nil), ("大麻", "大，麻", "***"),
        ("大麻", "买大，麻", "买***"), ("大麻", "买大.麻吗", "买***吗"), ("加微信", "快加，微，信吧", "快*****吧"),
        ("加微信", "快加，微信吧", "快****吧"), ("加微信", "快加微。信吧", "快****吧"),
        ("出售枪支", "本店出售，枪支齐全", "本店*****齐全"),
        ("甲，乙\n丁\n戊", "丙甲，乙丙", "丙***丙"), ("69", "券后6.9元", nil), ("69", "6 9", "***"),
        ("6.9", "券后6.9元", "券后***元"), ("1234567", "1234.567", "********"),
    ]

    @Test("the end of a clause and a decimal point do not join a word", arguments: punctuation)
    func respectsPunctuation(row: Case) throws { try check(row) }

    static let fillers: [Case] = [
        ("加微信", "加丶微丶信", "*****"), ("加微信", "快加[微笑]微信吧", "快*******吧"),
        ("加微信", "加[微]信", "*****"), ("大麻", "[大麻]", "[**]"), ("大麻", "大[微笑麻", nil),
        ("大麻\n+大麻哈鱼", "大麻哈鱼[微笑]", nil),
    ]

    @Test("strokes and stickers hide nothing", arguments: fillers)
    func skipsFillers(row: Case) throws { try check(row) }

    @Test("a backslash bans an entry that starts with a plus")
    func escapesPlus() throws {
        try check(("\\+V", "+V abc, V", "** abc, V"))
        try check(("qq\n\\+QQ", "加qq12345", "加**12345"))
    }

    @Test("a list warns of an entry that it switches off, and of having none")
    func warns() throws {
        let warning = try #require(WordFilter("qq\n\n+QQ").warnings.first)
        #expect(warning.hasPrefix("line 3 allows what line 1 bans"))
        #expect(try WordFilter("# Nothing yet.").warnings.count == 1)
        #expect(try WordFilter("大麻\n+大麻哈鱼").warnings.isEmpty)
    }

    static let wholeWords: [Case] = [
        ("ass", "assessment", nil), ("ass", "class", nil), ("ass", "was sad", nil),
        ("ass", "as soon as", nil), ("ass", "has s", nil), ("ass", "cl\u{200B}ass", nil),
        ("ass", "ｃｌａｓｓ", nil), ("ass", "a s s", "*****"), ("ass", "an a.s.s.", "an *****."),
        ("ass", "你是ass吗", "你是***吗"), ("ass", "你的class呢", nil), ("ass", "my_ass", "my_***"),
        ("ass", "ass's", "***'s"), ("ass", "a's's", "*****"), ("qq", "加qq12345", "加**12345"),
        ("110", "21100", nil), ("110", "打110吧", "打***吧"), ("傻b", "你傻B啊", "你**啊"),
        ("傻b", "傻boy", nil), ("赌博", "abc赌博def", "abc**def"), ("hell", "he'll go", nil),
        ("tit", "isn’t it", nil), ("shit", "it's hit", nil),
        ("don't buy", "Don’t buy", "*********"),
        ("спам", "спамер", nil), ("バカ", "バガ", nil), ("바보", "바보야", "**야"), ("바보", "바본", nil),
    ]

    @Test("entries in scripts with spaces match whole words", arguments: wholeWords)
    func matchesWholeWords(row: Case) throws { try check(row) }

    static let allowed: [Case] = [
        ("大麻\n+大麻哈鱼", "大麻哈魚", nil), ("大麻\n+大麻哈鱼", "大麻哈鱼和大麻", "大麻哈鱼和**"),
        ("大麻\n+大麻哈鱼", "大麻哈", "**哈"), ("+大麻\n大麻", "大麻", nil),
        ("买大麻\n+大麻哈鱼", "买大麻哈鱼", "***哈鱼"), ("dick\n+Moby Dick", "moby-dick", nil),
        ("dick\n+Moby Dick", "moby dick, dick", "moby dick, ****"),
        ("penis\n+pen is", "my pen is red", nil), ("penis\n+pen is", "penis", "*****"),
    ]

    @Test("an allowed phrase protects the matches inside it", arguments: allowed)
    func allows(row: Case) throws { try check(row) }

    static let overlaps: [Case] = [
        ("甲乙\n乙丙", "甲乙丙丁", "***丁"), ("甲乙丙丁\n乙丙", "甲乙丙戊", "甲**戊"),
        ("甲乙丙丁\n乙", "甲乙丙丁", "****"), ("甲甲", "甲甲甲", "***"), ("甲", "", nil), ("", "甲", nil),
    ]

    @Test("overlapping matches are all masked", arguments: overlaps)
    func masksOverlaps(row: Case) throws { try check(row) }

    @Test("invalid UTF-8 is kept as it came")
    func invalidText() throws {
        let masked = try WordFilter("spam").masking([0xFF] + Array("spam".utf8) + [0xE8, 0xB5])
        #expect(masked == [0xFF] + Array("****".utf8) + [0xE8, 0xB5])
    }
}
