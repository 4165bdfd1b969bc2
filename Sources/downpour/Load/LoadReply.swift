import EdgeTypes
import Glibc

/// A node's reply to a generated request, whichever protocol carried it.
package struct LoadReply {
    /// Nil for an error, and for a reply that has no outcome.
    package var outcome: Outcome?
    package var fen: Int64 = 0
    package var packet: Int64 = -1
    /// The id of a reservation's order, a bulk string, or an error's text.
    package var text = ""
    var isError = false
    /// True if the same request should be sent again.
    package var isTemporary = false
    /// The numbers of a RESP map, by their keys, if the workload reads them.
    var fields: [String: Int64]?
    /// The texts of each map in a RESP array of maps, by their keys.
    var rows: [[String: String]]?

    /// An error's first word, or its status.
    var code: String { String(text.prefix { $0 != " " }) }

    /// An error's text, and the remedy if it is about the login.
    var explanation: String {
        guard ["NOAUTH", "WRONGPASS", "NOPERM"].contains(code) else { return text }
        return
            "\(text) (the nodes need an operator's login: set DOWNPOUR_RESP_USER to its name:password)"
    }

    static func error(_ text: String, isTemporary: Bool = false) -> LoadReply {
        LoadReply(text: text, isError: true, isTemporary: isTemporary)
    }
}

/// Reads replies from the front of a connection's input.
///
/// It allocates nothing for a grab, so that one core can load a node to its limit. Each method
/// returns nil, and consumes nothing, until its input is complete.
struct ReplyReader {
    // SAFETY: the reader lives only within the closure that lends it the bytes, and every
    // subscript follows a comparison with their count.
    private let bytes: UnsafeRawBufferPointer
    private(set) var position = 0

    init(_ bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

    // MARK: RESP

    mutating func resp(readsFields: Bool) -> LoadReply? {
        var cursor = position
        guard let head = line(&cursor) else { return nil }
        var reply = LoadReply()
        if bytes[head.lowerBound] == UInt8(ascii: "-") {
            reply = .error(text(head.dropFirst()))
            reply.isTemporary = ["TRYAGAIN", "UNKNOWN", "THROTTLED"].contains(reply.code)
        } else if bytes[head.lowerBound] == UInt8(ascii: "$"),
            case let length = number(at: head.lowerBound + 1), length >= 0
        {
            guard length <= bytes.count - cursor - 2 else { return nil }
            reply.text = text(cursor..<cursor + Int(length))
            cursor += Int(length) + 2
        } else if bytes[head.lowerBound] == UInt8(ascii: "*") {
            var word = 0..<0
            if readsFields { reply.fields = [:] }
            for place in 0..<max(0, number(at: head.lowerBound + 1)) {
                guard let item = line(&cursor) else { return nil }
                let value = number(at: item.lowerBound + 1)
                if bytes[item.lowerBound] == UInt8(ascii: ":") {
                    if place == 1 { reply.fen = value } else if place == 2 { reply.packet = value }
                    if readsFields, place % 2 == 1 { reply.fields?[text(word)] = value }
                } else if bytes[item.lowerBound] == UInt8(ascii: "$"), value >= 0 {
                    guard value <= bytes.count - cursor - 2 else { return nil }
                    word = cursor..<cursor + Int(value)
                    if place == 0 { reply.outcome = outcome(word) } else { reply.text = text(word) }
                    cursor = word.upperBound + 2
                } else if bytes[item.lowerBound] == UInt8(ascii: "*") {
                    guard let row = texts(ofMap: value, &cursor) else { return nil }
                    if reply.rows == nil { reply.rows = [] }
                    reply.rows?.append(row)
                }
            }
        }
        position = cursor
        return reply
    }

    /// Reads the `count` items of a flat map, and returns the values that are text.
    private func texts(ofMap count: Int64, _ cursor: inout Int) -> [String: String]? {
        var (texts, key) = ([String: String](), "")
        for place in 0..<max(0, count) {
            guard let item = line(&cursor) else { return nil }
            let length = number(at: item.lowerBound + 1)
            guard bytes[item.lowerBound] == UInt8(ascii: "$"), length >= 0 else { continue }
            guard length <= bytes.count - cursor - 2 else { return nil }
            let word = text(cursor..<cursor + Int(length))
            if place % 2 == 0 { key = word } else { texts[key] = word }
            cursor += Int(length) + 2
        }
        return texts
    }

    // MARK: HTTP

    mutating func http() -> LoadReply? {
        guard let (status, _, body) = response() else { return nil }
        return status == 200 || status == 101 ? json(body) : Self.error(status: status)
    }

    /// One response, with the seconds of its `Retry-After`, or 0.
    mutating func response() -> (status: Int64, retryAfter: Int64, body: Range<Int>)? {
        var cursor = position
        guard let first = line(&cursor) else { return nil }
        var (length, retryAfter) = (0, Int64(0))
        while true {
            guard let field = line(&cursor) else { return nil }
            if field.isEmpty { break }
            if has("content-length: ", at: field.lowerBound, foldsCase: true) {
                length = Int(max(0, number(at: field.lowerBound + 16)))
            } else if has("retry-after: ", at: field.lowerBound, foldsCase: true) {
                retryAfter = number(at: field.lowerBound + 13)
            }
        }
        guard length <= bytes.count - cursor else { return nil }
        position = cursor + length
        return (number(at: first.lowerBound + 9), retryAfter, cursor..<position)
    }

    // MARK: WebSocket

    /// One frame from the server: its opcode and its payload.
    mutating func frame() -> (opcode: UInt8, payload: Range<Int>)? {
        guard bytes.count - position >= 2 else { return nil }
        var length = UInt64(bytes[position + 1] & 0x7f)
        let lengthBytes = length == 126 ? 2 : length == 127 ? 8 : 0
        let start = position + 2 + lengthBytes
        guard start <= bytes.count else { return nil }
        if lengthBytes > 0 {
            length = bytes[(position + 2)..<start].reduce(0) { ($0 << 8) | UInt64($1) }
        }
        guard length <= bytes.count - start else { return nil }
        defer { position = start + Int(length) }
        return (bytes[position] & 0x0f, start..<start + Int(length))
    }

    enum ViewerMessage {
        case ping
        case reply(LoadReply)
        /// A room event that this generator published.
        case event
        case other
    }

    /// Takes the first of the JSON objects that a text frame holds, one on each line.
    func message(from payload: inout Range<Int>) -> ViewerMessage {
        let object = payload.prefix { bytes[$0] != UInt8(ascii: "\n") }
        payload = min(object.upperBound + 1, payload.upperBound)..<payload.upperBound
        if object.count == 2 { return .ping }
        guard has(#"{"id":"#, at: object.lowerBound) else {
            return end(of: #"{"load":"#, in: object) == nil ? .other : .event
        }
        guard let code = end(of: #""error":{"code":"#, in: object) else {
            return .reply(json(object))
        }
        return .reply(Self.error(status: number(at: code)))
    }

    // MARK: Pieces

    private static func error(status: Int64) -> LoadReply {
        .error("\(status)", isTemporary: [100, 111, 429, 503, 504].contains(status))
    }

    private func json(_ range: Range<Int>) -> LoadReply {
        func string(after key: StaticString) -> Range<Int>? {
            end(of: key, in: range).map { start in
                (start..<range.upperBound).prefix { bytes[$0] != UInt8(ascii: "\"") }
            }
        }
        var reply = LoadReply(outcome: string(after: #""outcome":""#).flatMap(outcome))
        if reply.outcome == .granted {
            reply.fen = end(of: #""amount":"#, in: range).map(number) ?? 0
            reply.packet = end(of: #""packet":"#, in: range).map(number) ?? -1
        } else if reply.outcome == .reserved {
            reply.text = string(after: #""order":""#).map(text) ?? ""
        }
        if end(of: #""replayed":true"#, in: range) != nil { reply.outcome = .repeat }
        return reply
    }

    private func outcome(_ word: Range<Int>) -> Outcome? {
        if word.count == 7, has("granted", at: word.lowerBound) { return .granted }
        if word.count == 7, has("soldout", at: word.lowerBound) { return .soldOut }
        return Self.outcomes[text(word)]
    }

    private static let outcomes = Dictionary(
        uniqueKeysWithValues: (0...UInt8.max).compactMap(Outcome.init).map { ($0.word, $0) })

    /// Returns the next line without its CRLF, and moves the cursor behind it.
    private func line(_ cursor: inout Int) -> Range<Int>? {
        var end = cursor + 1
        while end < bytes.count, bytes[end] != 10 { end += 1 }
        guard end < bytes.count else { return nil }
        defer { cursor = end + 1 }
        return cursor..<end - 1
    }

    func number(at start: Int) -> Int64 {
        let isNegative = start < bytes.count && bytes[start] == UInt8(ascii: "-")
        var (index, value) = (isNegative ? start + 1 : start, Int64(0))
        while index < bytes.count, bytes[index] &- 48 < 10 {
            value = value &* 10 &+ Int64(bytes[index] - 48)
            index += 1
        }
        return isNegative ? 0 &- value : value
    }

    func has(_ word: StaticString, at start: Int, foldsCase: Bool = false) -> Bool {
        guard word.utf8CodeUnitCount <= bytes.count - start else { return false }
        let fold: UInt8 = foldsCase ? 0x20 : 0
        var index = 0
        while index < word.utf8CodeUnitCount {
            if bytes[start + index] | fold != word.utf8Start[index] { return false }
            index += 1
        }
        return true
    }

    /// The position behind the first `word` in a range.
    func end(of word: StaticString, in range: Range<Int>) -> Int? {
        guard let base = bytes.baseAddress else { return nil }
        precondition(range.upperBound <= bytes.count)
        let (letters, count) = (word.utf8Start, word.utf8CodeUnitCount)
        var start = range.lowerBound
        while start + count <= range.upperBound,
            let first = memchr(
                base + start, Int32(letters[0]), range.upperBound - count - start + 1)
        {
            start = base.distance(to: UnsafeRawPointer(first))
            if memcmp(first, letters, count) == 0 { return start + count }
            start += 1
        }
        return nil
    }

    private func text(_ range: Range<Int>) -> String {
        String(decoding: bytes[range], as: UTF8.self)
    }
}

extension Outcome {
    /// The outcome as clients see it.
    package var word: String { "\(self)".lowercased() }
}
