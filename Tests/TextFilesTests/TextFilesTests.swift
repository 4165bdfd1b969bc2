import Testing
import TextFiles

@Suite("Text, secrets and CSV")
struct TextFilesTests {
    @Test(
        "CSV has the same rows with any line ends, delimiter and blanks",
        arguments: [
            ("a,\"b,\"\"\"\n\n1,2\" M", ","), ("a; \"b,\"\"\" \r\n;\r\n1;2\" M\r\n", ";"),
            ("a\t\"b,\"\"\"\r\r1\t2\" M\r", "\t"), ("a，\"b,\"\"\"\n，\n1，2\" M\n", "，"),
        ] as [(String, Character)])
    func rows(text: String, delimiter: Character) {
        let (rows, openQuote) = CSVReader.rows(of: text, delimiter: delimiter, limit: 9)
        #expect(rows.map(\.cells) == [["a", "b,\""], ["1", "2\" M"]])
        #expect(rows.map(\.line) == [1, 3] && openQuote == nil)
    }

    @Test("a quote that is not closed is reported with the line of its row")
    func openQuote() {
        #expect(CSVReader.rows(of: "\"a\nb\"\nc,\"d\ne", delimiter: ",", limit: 9).openQuote == 3)
    }

    @Test("what was written is read back from pieces of any size", arguments: [1, 2, 7, 99])
    func pieces(size: Int) {
        let texts = ["安\"安", "a\r\nb", "c,", ""]
        let line = CSVWriter.line(texts.map(CSVWriter.cell))
        let bytes = Array((line + line).utf8)
        var (reader, rows) = (CSVReader(), [[String](), []])
        for start in stride(from: 0, to: bytes.count, by: size) {
            reader.add(bytes[start...].prefix(size)) { row, _, cell in
                rows[row].append(String(decoding: cell, as: UTF8.self))
            }
        }
        #expect(rows == [texts, texts])
    }

    @Test(
        "users' text stays text in a spreadsheet",
        arguments: [
            ("安安", #""安安""#), ("=1+1", #""'=1+1""#), ("+8613800000000", #""'+8613800000000""#),
            (" @x", #""' @x""#), (#"a","=1"#, #""a"",""=1""#), ("a;=1", #""a;'=1""#),
        ])
    func cell(value: String, cell: String) { #expect(CSVWriter.cell(value) == cell) }

    @Test("a file is UTF-8, and any other is rejected with its line")
    func text() throws {
        #expect(try TextFile.text(of: Array("\u{feff}红包".utf8)) == "红包")
        for rest in [[0xba, 0xec], [0x61, 0]] as [[UInt8]] {
            #expect(
                #expect(throws: TextError.self) { try TextFile.text(of: [10] + rest) }?.line == 2)
        }
        #expect(Charset(name: "GBK")?.convert([0xba, 0xec], to: .utf8) == Array("红".utf8))
        #expect(Charset.gbk.convert([0xba], to: .utf8) == nil)
    }

    @Test("the byte 0x80 of code page 936 is a euro sign, unless it ends another character")
    func euro() throws {
        #expect(try Charset.gbk.text(of: [0x80, 0x35, 0x81, 0x80, 0xa2, 0xe3, 0x80]) == "€5亐€€")
        #expect(try Charset.gbk.text(of: [0x80, 0x80, 0x80]) == "€€€")
    }

    @Test(
        "bytes that cannot be read name their line",
        arguments: [
            (.gbk, [0x80, 13, 10, 0xba, 0xec, 13, 10, 0xff, 10, 0xff]), (.gbk, [10, 10, 0xba]),
            (.utf8, [13, 13, 0xba, 13]), (.utf16, [0xff, 0xfe, 10, 0, 10, 0, 0, 0xdc, 10, 0]),
        ] as [(Charset, [UInt8])])
    func unreadable(charset: Charset, bytes: [UInt8]) {
        #expect(#expect(throws: TextError.self) { try charset.text(of: bytes) }?.line == 3)
    }

    @Test("a desktop's own files are told from the user's")
    func desktopFiles() {
        let added = [".DS_Store", "a/._b.csv", "a/__MACOSX/b.csv", "a/Thumbs.db", "~$b.xlsx"]
        #expect(added.filter(DesktopFiles.includes) == added)
        #expect(["b.csv", "./b.csv", "账单/业务明细.csv", ""].filter(DesktopFiles.includes) == [])
    }

    @Test(
        "a ring of keys means the same with commas and with line breaks",
        arguments: [
            "k1:one,k2:base64:dHdv_w", "k1:one\r\nk2:base64:dHdv/w==", "k1:one\n k2:base64:dHdv/w",
        ])
    func ring(text: String) throws {
        let keys = try SharedKey.all(in: text)
        #expect(keys.map(\.kid) == ["k1", "k2"])
        #expect(keys.map(\.bytes) == [Array("one".utf8), Array("two".utf8) + [0xff]])
    }
}
