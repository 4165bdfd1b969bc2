import NIOCore

/// Reads RESP2 replies from the bytes of a connection.
struct ReplyParser {
    /// The most bytes of one reply.
    static let byteLimit = 32 << 20
    private static let depthLimit = 16

    // SAFETY: a parser lives only inside `withUnsafeReadableBytes`, and compares every index with
    // `bytes.count` before it reads.
    private let bytes: UnsafeRawBufferPointer
    private var position = 0

    /// Moves every complete reply from `buffer` to `replies`, and leaves an incomplete one.
    ///
    /// - Throws: if the bytes are not RESP2 or exceed a limit. Earlier replies are still appended.
    static func parse(_ buffer: inout ByteBuffer, into replies: inout [Reply]) throws {
        try buffer.readWithUnsafeReadableBytes { bytes in
            var parser = ReplyParser(bytes: bytes)
            var consumed = 0
            while let reply = try parser.reply(depth: 0) {
                replies.append(reply)
                consumed = parser.position
            }
            guard bytes.count - consumed <= byteLimit else { throw invalid("it is too long") }
            return consumed
        }
    }

    /// - Returns: nil if the reply is incomplete.
    private mutating func reply(depth: Int) throws -> Reply? {
        guard position < bytes.count else { return nil }
        let type = bytes[position]
        position += 1
        switch type {
        case UInt8(ascii: ":"): return try integer().map { .integer($0) }
        case UInt8(ascii: "+"): return try line().map { .text($0) }
        case UInt8(ascii: "-"): return try line().map { .error(DownpourError(line: $0)) }
        case UInt8(ascii: "$"):
            guard let length = try length() else { return nil }
            if length < 0 { return .null }
            let start = position
            position += length
            return try endOfLine() ? .text(text(start..<start + length)) : nil
        case UInt8(ascii: "*"):
            guard depth < Self.depthLimit else { throw Self.invalid("it is nested too deeply") }
            guard let count = try length() else { return nil }
            if count < 0 { return .null }
            // An item has at least three bytes, so a false count cannot reserve much memory.
            guard count * 3 <= bytes.count - position else { return nil }
            var items: [Reply] = []
            items.reserveCapacity(count)
            for _ in 0..<count {
                guard let item = try reply(depth: depth + 1) else { return nil }
                items.append(item)
            }
            return .array(items)
        default: throw Self.invalid("it starts with the byte \(type)")
        }
    }

    private mutating func length() throws -> Int? {
        guard let length = try integer() else { return nil }
        guard length >= -1, length <= Self.byteLimit else {
            throw Self.invalid("it has a length of \(length)")
        }
        return Int(length)
    }

    @inline(__always)
    private mutating func integer() throws -> Int64? {
        let isNegative = position < bytes.count && bytes[position] == UInt8(ascii: "-")
        if isNegative { position += 1 }
        let start = position
        var (end, magnitude) = (start, UInt64(0))
        while end < bytes.count, case let digit = bytes[end] &- UInt8(ascii: "0"), digit < 10 {
            magnitude = magnitude &* 10 &+ UInt64(digit)
            end &+= 1
        }
        // 19 digits cannot overflow.
        guard end - start <= 19 else { throw Self.invalid("a number is too long") }
        position = end
        let hasDigits = position > start
        guard try endOfLine() else { return nil }
        guard hasDigits, magnitude <= UInt64(Int64.max) + (isNegative ? 1 : 0) else {
            throw Self.invalid("a number is empty or out of range")
        }
        return Int64(truncatingIfNeeded: isNegative ? 0 &- magnitude : magnitude)
    }

    private mutating func line() throws -> String? {
        let start = position
        while position < bytes.count, bytes[position] != UInt8(ascii: "\r") { position += 1 }
        let end = position
        return try endOfLine() ? text(start..<end) : nil
    }

    /// Skips CR LF, or returns false if they have not arrived.
    @inline(__always)
    private mutating func endOfLine() throws -> Bool {
        guard position + 2 <= bytes.count else { return false }
        guard bytes[position] == UInt8(ascii: "\r"), bytes[position + 1] == UInt8(ascii: "\n")
        else { throw Self.invalid("a line does not end in CR LF") }
        position += 2
        return true
    }

    private func text(_ range: Range<Int>) -> String {
        String(decoding: UnsafeRawBufferPointer(rebasing: bytes[range]), as: UTF8.self)
    }

    private static func invalid(_ reason: String) -> DownpourError {
        DownpourError(.unexpectedReply, "the reply is not valid RESP: \(reason)")
    }
}
