import Glibc
import NIOCore

/// A blocking-free RESP connection for generating load: commands go out in runs, replies come
/// back in order.
struct RESPPipe: ~Copyable {
    struct Failure: Error, CustomStringConvertible {
        var description: String
        /// The node does not know who asks, or does not let them.
        var isRefusal = false
    }

    /// Who asks.
    struct Login {
        let name: String
        let password: String
    }

    private let socket: ClientSocket
    var descriptor: Int32 { socket.descriptor }
    /// The node has answered, and knows who asks.
    private(set) var isOpen = false
    private var output: [UInt8] = []
    private var sent = 0
    private var input: [UInt8] = []
    private var parsed = 0

    /// Begins to connect; `open` goes on with it.
    init(to address: SocketAddress, login: Login? = nil, tls: ClientTLS? = nil) throws {
        socket = try ClientSocket(to: address, tls: tls)
        if let login {
            append(parts: ["AUTH", login.name, login.password])
        } else {
            append("PING")
        }
    }

    /// Goes on with connecting, as far as that is possible now.
    mutating func open() throws {
        guard !isOpen else { return }
        try flush()
        try fill()
        guard let reply = next() else { return }
        guard !reply.isError else { throw Failure(description: reply.text, isRefusal: true) }
        isOpen = true
    }

    /// What to poll for.
    var events: Int16 { Int16(sent < output.count ? POLLIN | POLLOUT : POLLIN) }

    mutating func append(_ command: String) {
        output.append(contentsOf: command.utf8)
        output.append(13)
        output.append(10)
    }

    /// A command whose words may hold anything.
    private mutating func append(parts: [String]) {
        append("*\(parts.count)")
        for part in parts {
            append("$\(part.utf8.count)")
            append(part)
        }
    }

    /// Writes what the socket takes.
    mutating func flush() throws {
        while sent < output.count {
            let count = try output.withUnsafeBytes {
                try socket.write(UnsafeRawBufferPointer(rebasing: $0[sent...]))
            }
            if count == 0 { return }
            sent += count
        }
        output.removeAll(keepingCapacity: true)
        sent = 0
    }

    /// Reads what has come.
    mutating func fill() throws {
        if parsed > 0 {
            input.removeFirst(parsed)
            parsed = 0
        }
        let room = 65_536
        var count = 0
        repeat {
            count = try withUnsafeTemporaryAllocation(byteCount: room, alignment: 1) { buffer in
                let count = try socket.read(into: buffer)
                input.append(contentsOf: buffer[..<count])
                return count
            }
        } while count == room || (count > 0 && !socket.isDrainedByShortRead)
    }

    /// The next complete reply; nil where there is none yet.
    mutating func next() -> RESPReply? {
        let start = parsed
        guard let head = line() else { return nil }
        switch head.kind {
        case UInt8(ascii: "-"): return RESPReply(error: head.text)
        case UInt8(ascii: "+"): return RESPReply(values: [.text(head.text)])
        case UInt8(ascii: "*"): break
        default: return RESPReply(error: "unexpected reply")
        }
        var reply = RESPReply()
        for _ in 0..<max(0, head.number) {
            guard let value = value() else {
                parsed = start
                return nil
            }
            reply.values.append(value)
        }
        return reply
    }

    private mutating func value() -> RESPReply.Value? {
        guard let head = line() else { return nil }
        switch head.kind {
        case UInt8(ascii: ":"): return .number(head.number)
        case UInt8(ascii: "$") where head.number >= 0:
            let end = parsed &+ Int(head.number)
            guard end <= input.count - 2 else { return nil }
            defer { parsed = end + 2 }
            return .text(String(decoding: input[parsed..<end], as: UTF8.self))
        default: return .null
        }
    }

    private mutating func line() -> (kind: UInt8, number: Int64, text: String)? {
        var end = parsed
        while end + 1 < input.count && !(input[end] == 13 && input[end + 1] == 10) { end += 1 }
        guard end + 1 < input.count else { return nil }
        let kind = input[parsed]
        var number: Int64 = 0
        var text = ""
        if kind == UInt8(ascii: "-") || kind == UInt8(ascii: "+") {
            text = String(decoding: input[(parsed + 1)..<end], as: UTF8.self)
        } else {
            var isNegative = false
            for byte in input[(parsed + 1)..<end] {
                if byte == UInt8(ascii: "-") {
                    isNegative = true
                } else {
                    number = number &* 10 &+ Int64(byte &- 48)
                }
            }
            if isNegative { number = 0 &- number }
        }
        parsed = end + 2
        return (kind, number, text)
    }
}
