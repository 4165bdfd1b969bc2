import EdgeMemory
import EdgeTypes
import JSON
import Testing

@Suite("Writing JSON")
struct JSONWriterTests {
    @Test("only quotes, backslashes and control characters are escaped")
    func escapes() {
        let text = "a\"\\/\n\t\u{1f}\u{7f}红"
        #expect(JSONWriter.quoted(text) == #""a\"\\/\n\u0009\u001f\#u{7f}红""#)
        #expect(
            JSONWriter.quoted(text, lineFeed: .hexadecimal)
                == #""a\"\\/\u000a\u0009\u001f\#u{7f}红""#)
    }

    @Test("an object has its fields in order")
    func object() {
        let text = JSONObject.text(lineFeed: .hexadecimal) { object in
            object.add("text", "a\n")
            object.add("number", UInt64.max)
            object.add("flag", flag: true)
            object.add("empty", json: JSONObject.make { _ in })
            object.add("list", [Int64(1), -2]) { $1.append(decimal: $0) }
        }
        #expect(
            text
                == #"{"text":"a\u000a","number":9223372036854775807,"flag":true,"empty":{},"list":[1,-2]}"#
        )
    }

    @Test("a reply's value gets the keys of the HTTP interface, and its user as a string")
    func value() {
        var sink = ByteSink()
        let fields: [Value.Field] = [
            .init("granted_fen", .integer(5)), .init("user", .integer(-1)),
            .init("opens", .integer(0)),
            .init("list", .array([.null, .boolean(false), .text("x")])),
        ]
        JSONWriter.append(.map(fields), to: &sink)
        let text = String(decoding: sink.bytes, as: UTF8.self)
        #expect(
            text
                == #"{"grantedFen":5,"user":"18446744073709551615","opensAt":null,"list":[null,false,"x"]}"#
        )
    }
}
