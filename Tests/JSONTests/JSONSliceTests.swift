import JSON
import Testing

private func isValid(_ bytes: [UInt8]) -> Bool {
    bytes.withUnsafeBytes { JSONSlice(validating: $0) != nil }
}

@Suite("Reading JSON")
struct JSONSliceTests {
    @Test(
        "text that is not exactly one JSON value is rejected",
        arguments: [
            "", "{", "{}}", "[1,]", "{\"a\"}", "{a:1}", "01", "1.", "-", "1e", "tru", "\"a",
            "\"\\x\"", "\"\\u12\"", "\"a\nb\"",
            String(repeating: "[", count: 33) + String(repeating: "]", count: 33),
        ])
    func invalid(text: String) { #expect(!isValid(Array(text.utf8))) }

    @Test(
        "overlong forms, surrogates and cut characters are not UTF-8",
        arguments: [[0xc0, 0x80], [0xed, 0xa0, 0x80], [0xe4, 0xb8], [0xf4, 0x90, 0x80, 0x80]]
            as [[UInt8]])
    func notUTF8(bytes: [UInt8]) { #expect(!isValid([0x22] + bytes + [0x22])) }

    @Test("compacting removes white space between tokens only")
    func compacts() {
        let text = Array(" {\n \"a b\\\\\" : [ 1.50 , \"\\\" c\" ] }".utf8)
        let compact = text.withUnsafeBytes { JSONSlice(validating: $0)?.compacted() }
        #expect(compact == Array(#"{"a b\\":[1.50,"\" c"]}"#.utf8))
    }

    @Test("escapes are decoded, and half a surrogate pair is no text")
    func escapes() {
        func text(_ json: String) -> [UInt8]? {
            Array(json.utf8).withUnsafeBytes { JSONSlice(validating: $0)?.text?.bytes }
        }
        #expect(text(#""\u7ea2\ud83e\udde7\n""#) == Array("红🧧\n".utf8))
        #expect(text(#""\ud83e""#) == nil)
    }

    @Test(
        "each rule for strings accepts its own set",
        arguments: [
            (Array(#""\ud83d\ude00""#.utf8), [true, true, true]),
            (Array(#""\ud83d""#.utf8), [true, true, false]),
            (Array(#""\ude00\ud83d""#.utf8), [true, true, false]),
            (Array(#"[{"\ud83d\u0041":1}]"#.utf8), [true, true, false]),
            ([0x22, 0xff, 0x22], [true, false, false]),
            ([0x22, 0x1f, 0x22], [false, false, false]),
        ] as [([UInt8], [Bool])])
    func strings(json: [UInt8], accepted: [Bool]) {
        let rules: [JSONScanner.Strings] = [.unchecked, .utf8, .unicode]
        let results = rules.map { rule in
            json.withUnsafeBytes { JSONSlice(validating: $0, strings: rule) != nil }
        }
        #expect(results == accepted)
    }

    @Test("nesting is bounded, and a value that passed a wider bound is read completely")
    func depth() {
        func count(depth: Int, limit: Int) -> Int? {
            let text = String(repeating: "[", count: depth) + String(repeating: "]", count: depth)
            return Array(text.utf8).withUnsafeBytes {
                JSONSlice(validating: $0, maximumDepth: limit)?.elements.count
            }
        }
        #expect(count(depth: 16, limit: 16) == 1)
        #expect(count(depth: 17, limit: 16) == nil)
        #expect(count(depth: 100_000, limit: 16) == nil)
        #expect(count(depth: 40, limit: 40) == 1)
    }

    @Test(
        "escapes are resolved in place, and half a surrogate pair becomes invalid UTF-8",
        arguments: [
            (#""plain""#, Array("plain".utf8)),
            (#""a\/\t\u00e9\ud83d\ude00\\u0041z""#, Array("a/\té😀\\u0041z".utf8)),
            (#""\ud83d\u0041""#, [0xed, 0xa0, 0xbd, 0x41]),
        ] as [(String, [UInt8])])
    func inPlace(json: String, expected: [UInt8]) {
        var bytes = Array(json.utf8)
        let text = bytes.withUnsafeMutableBytes { buffer -> [UInt8]? in
            var scanner = JSONScanner(UnsafeRawBufferPointer(buffer))
            return scanner.string().map { Array($0.resolvedInPlace()) }
        }
        #expect(text == expected)
    }

    @Test(
        "a number's value is exact, however it is written",
        arguments: [
            ("0", "0 plain"), ("18446744073709551615", "18446744073709551615 plain"),
            ("18446744073709551616", "huge plain"), ("-7", "-7"), ("2.5e+3", "2500"),
            ("1.50", "1 fraction"), ("1200E-2", "12"), ("5e-1", "0 fraction"), ("1e20", "huge"),
            ("0e99999999999999999999", "0"), (#""1""#, "none"),
        ])
    func numbers(json: String, expected: String) {
        let number = Array(json.utf8).withUnsafeBytes { JSONSlice(validating: $0)?.number }
        let text = number.map { number -> String in
            let whole = number.whole.map { String($0) } ?? "huge"
            let form = number.hasFraction ? " fraction" : number.isPlain ? " plain" : ""
            return (number.isNegative ? "-" : "") + whole + form
        }
        #expect(text ?? "none" == expected)
    }

    /// Each field as `key=json`, by the rules of an HTTP body.
    private func fields(_ json: [UInt8], limit: Int = 64) -> [String]? {
        json.withUnsafeBytes { bytes in
            JSONSlice(validating: bytes, strings: .unicode)?.distinctFields(limit: limit)?.map {
                $0.key + "=" + String(decoding: $0.value.bytes, as: UTF8.self)
            }
        }
    }

    @Test("distinct fields are read in order, up to a limit")
    func distinct() {
        let json = Array(#" {"a" : 1.5e3 , "\u00e9":"\/" ,"c":[{"x":1,"x":2}] ,"d":null} "#.utf8)
        #expect(fields(json, limit: 4) == ["a=1.5e3", #"é="\/""#, #"c=[{"x":1,"x":2}]"#, "d=null"])
        #expect(fields(json, limit: 3) == nil)
        #expect(fields(Array("{}".utf8)) == [])
    }

    @Test(
        "text that is not exactly one object with distinct keys has no fields",
        arguments: [
            "", "1", "[]", "{", "{}x", "{}{}", #"{"a"}"#, #"{"a":}"#, #"{"a":01}"#, #"{"a":1,}"#,
            #"{"a":1.}"#, #"{"a":.5}"#, #"{"a":+1}"#, #"{"a":1e}"#, #"{a:1}"#, #"{"a":'b'}"#,
            #"{"a":"\x"}"#, #"{"a":"\ud800"}"#, #"{"a":"\udc00"}"#, "{\"a\":\"\n\"}",
            #"{"a":tru}"#, #"{"a":1,"a":2}"#, #"{"a":1,"\u0061":1}"#, #"{"a":nan}"#,
        ])
    func notDistinct(text: String) { #expect(fields(Array(text.utf8)) == nil) }

    @Test("a lookup finds the last of two equal keys, and a null is absent")
    func lookup() {
        let values = Array(#"{"a":1,"b":1,"a":2,"b":null}"#.utf8).withUnsafeBytes { bytes in
            let object = JSONSlice(validating: bytes)
            return [object?["a"]?.unsigned, object?["b"]?.unsigned]
        }
        #expect(values == [2, nil])
    }

    @Test("with any one byte changed, an accepted object keeps its keys when it is compacted")
    func damaged() {
        let json = Array(#"{"a":[1, {"b":"\u00e9\n"}], "c":-1.5e+3, "d":true}"#.utf8)
        for place in json.indices {
            for byte in UInt8.min...UInt8.max {
                var changed = json
                changed[place] = byte
                guard let read = fields(changed) else { continue }
                let compact = changed.withUnsafeBytes { JSONSlice(validating: $0)?.compacted() }
                #expect(fields(compact ?? [])?.map(\.first) == read.map(\.first))
            }
        }
    }
}
