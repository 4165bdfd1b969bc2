import NIOCore
import Synchronization

/// A command's arguments in RESP, and what the client has to know to send and retry it.
struct Request: Sendable {
    /// Such a command would harm the other calls on its connection.
    enum Defect {
        case changesConnection
        /// The node closes a connection that exceeds its limits for a command.
        case tooLarge

        var error: DownpourError {
            switch self {
            case .changesConnection:
                DownpourError(
                    .unsupported,
                    "connections are shared, so a command may not sign in, quit or use MULTI")
            case .tooLarge:
                DownpourError(
                    .badArgument,
                    "a command may have 64 arguments of up to 64 KiB each, and 1 MiB in all")
            }
        }
    }

    /// The bulk strings, without the array's header.
    private(set) var bytes: [UInt8] = []
    private(set) var id: String?
    /// How long the node may hold the reply back on purpose.
    var waitMs: Int64 = 0
    private var argumentCount = 0
    private(set) var safety: RetrySafety
    /// Why the command must not be sent, if there is a reason.
    var defect: Defect?

    init(_ name: String, _ safety: RetrySafety) {
        self.safety = safety
        bytes.reserveCapacity(112)
        add(name)
    }

    mutating func add(_ text: String) {
        let length = text.utf8.count
        bytes.append(UInt8(ascii: "$"))
        if length < 100 {
            if length >= 10 { bytes.append(UInt8(ascii: "0") + UInt8(length / 10)) }
            bytes.append(UInt8(ascii: "0") + UInt8(length % 10))
        } else {
            bytes.append(contentsOf: String(length).utf8)
        }
        endLine()
        bytes.append(contentsOf: text.utf8)
        endLine()
        argumentCount += 1
        if length > 65_536 || argumentCount > 64 || bytes.count > (1 << 20) - 8 {
            defect = .tooLarge
        }
    }

    private mutating func endLine() {
        bytes.append(UInt8(ascii: "\r"))
        bytes.append(UInt8(ascii: "\n"))
    }

    /// Adds an argument, unless it is nil.
    consuming func with(_ text: String?) -> Request {
        if let text { add(text) }
        return self
    }

    consuming func with(_ number: (some BinaryInteger)?) -> Request {
        with(number.map { String($0) })
    }

    /// Adds a keyword and its value, unless the value is nil.
    consuming func option(_ keyword: String, _ text: String?) -> Request {
        guard let text else { return self }
        return with(keyword).with(text)
    }

    consuming func option(_ keyword: String, _ number: (some BinaryInteger)?) -> Request {
        option(keyword, number.map { String($0) })
    }

    /// Adds the caller's request id, or a new one.
    consuming func requestID(_ given: String?) -> Request {
        let id = given ?? RequestID.make()
        // Some commands take "-" to mean that there is no id, and would then run twice.
        if id == "-" { safety = .atMostOnce }
        self.id = id
        return with(id)
    }

    consuming func waiting(_ duration: Duration?) -> Request {
        waitMs = duration?.wholeMs ?? 0
        return self
    }

    func write(to buffer: inout ByteBuffer) {
        if argumentCount < 10 {
            // "*0\r\n", with the count added to the digit.
            buffer.writeInteger(0x2a30_0d0a + (UInt32(argumentCount) << 16))
        } else {
            buffer.writeString("*\(argumentCount)\r\n")
        }
        buffer.writeBytes(bytes)
    }
}

/// Makes request ids: 80 random bits that name the process, and a counter.
enum RequestID {
    private static let prefix = (0..<16).map { _ in digit(.random(in: 0..<32)) }
    private static let counter = Atomic<UInt64>(0)

    static func make() -> String {
        var number = counter.wrappingAdd(1, ordering: .relaxed).newValue
        // SAFETY: the prefix has 16 bytes, and 64 bits have at most 13 digits in base 32.
        return String(unsafeUninitializedCapacity: 29) { text in
            var length = text.initialize(fromContentsOf: prefix)
            while number > 0 {
                text[length] = digit(UInt8(number & 31))
                length += 1
                number >>= 5
            }
            return length
        }
    }

    private static func digit(_ value: UInt8) -> UInt8 {
        value < 10 ? UInt8(ascii: "0") + value : UInt8(ascii: "a") + value - 10
    }
}
