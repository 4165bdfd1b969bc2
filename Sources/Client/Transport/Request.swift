import NIOCore
import Synchronization

/// A command's arguments in RESP, and what the client has to know to send and retry it.
struct Request: Sendable {
    /// Why a command is not sent.
    enum Defect {
        indirect case wrongArgument(String)
        case changesConnection
        /// The node closes a connection that exceeds its limits for a command.
        case tooLarge

        var error: DownpourError {
            switch self {
            case .wrongArgument(let message): DownpourError(.badArgument, message)
            case .changesConnection:
                DownpourError(
                    .unsupported,
                    "connections are shared, so a command may not sign in, quit or use MULTI")
            case .tooLarge:
                DownpourError(
                    .badArgument,
                    "a command may have 1,024 arguments of up to 64 KiB each, and 1 MiB in all")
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
    /// Nil for a command that this client does not know.
    let declaration: Declaration?
    /// Set if the command should go to a user's node.
    private(set) var userKey: UInt64?
    private(set) var userRegion: String?
    private var userPlace: Int?
    /// Set if the command should go to an order's node.
    private(set) var orderShard: UInt16?

    var isRouted: Bool { userKey != nil || orderShard != nil }

    init(_ name: String, _ safety: RetrySafety) {
        self.safety = safety
        declaration = Declaration.byName[name]
        userPlace = declaration?.userPlace
        bytes.reserveCapacity(112)
        add(name)
    }

    mutating func add(_ text: String) {
        // A pool with a region in its name lies in that region for every user.
        if userPlace == 2, argumentCount == 1, text.utf8.contains(UInt8(ascii: "@")) {
            userPlace = nil
        }
        if argumentCount == userPlace { userKey = Routes.key(ofUser: text) }
        if argumentCount == 1 { route(byOrder: text) }
        var text = text
        let length = text.utf8.count
        if length < 100 {
            // One append for the whole bulk string: each append checks the array's uniqueness.
            withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 112) { framed in
                // SAFETY: the header has at most 5 bytes, the text 99, and the line's end 2.
                let start = length < 10 ? 4 : 5
                framed[0] = UInt8(ascii: "$")
                framed[1] = UInt8(ascii: "0") + UInt8(length / 10)
                framed[start - 3] = UInt8(ascii: "0") + UInt8(length % 10)
                text.withUTF8 { _ = framed[start...].initialize(fromContentsOf: $0) }
                (framed[start - 2], framed[start - 1]) = (13, 10)
                (framed[start + length], framed[start + length + 1]) = (13, 10)
                bytes.append(
                    contentsOf: UnsafeBufferPointer(rebasing: framed[..<(start + length + 2)]))
            }
        } else {
            bytes.append(contentsOf: "$\(length)\r\n\(text)\r\n".utf8)
        }
        argumentCount += 1
        if length > 65_536 || argumentCount > 1_024 || bytes.count > (1 << 20) - 8 {
            defect = defect ?? .tooLarge
        }
    }

    private mutating func route(byOrder id: String) {
        if declaration?.isRoutedByOrder == true { orderShard = Routes.shard(ofOrder: id) }
    }

    private mutating func check(_ text: String, as argument: Declaration.Argument) {
        guard let rule = argument.ruleBroken(by: text), let declaration, defect == nil else {
            return
        }
        let shown = String(text.unicodeScalars.prefix(40)).debugDescription
        defect = .wrongArgument(
            "\(declaration.name): \(argument.name) must be \(rule), not \(shown)")
    }

    /// Adds an argument, unless it is nil.
    consuming func with(_ text: String?) -> Request {
        guard let text else { return self }
        if let declaration, argumentCount <= declaration.leading.count {
            check(text, as: declaration.leading[argumentCount - 1])
        }
        add(text)
        return self
    }

    consuming func with(_ number: (some BinaryInteger)?) -> Request {
        with(number.map { String($0) })
    }

    /// Adds a keyword and its value, unless the value is nil.
    consuming func option(_ keyword: String, _ text: String?) -> Request {
        guard let text else { return self }
        if let argument = declaration?.options[keyword] { check(text, as: argument) }
        if keyword == "REGION" { userRegion = text }
        if keyword == "ORDER" { route(byOrder: text) }
        return with(keyword).with(text)
    }

    consuming func option(_ keyword: String, _ number: (some BinaryInteger)?) -> Request {
        option(keyword, number.map { String($0) })
    }

    /// Adds the caller's request id, or a new one.
    consuming func requestID(_ given: String?) -> Request {
        if let given { check(given, as: .request("request")) }
        let id = given ?? RequestID.make()
        // Some commands take "-" to mean that there is no id, and would then run twice.
        if id == "-" { safety = .atMostOnce }
        self.id = id
        add(id)
        return self
    }

    /// Ends a `CREATE` with the option `REQUEST`.
    consuming func creationID(_ given: String?) -> Request {
        add("REQUEST")
        return requestID(given)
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

/// Makes request ids: a 90-bit counter that each process starts at random. Its 15 characters fit
/// into a string without an allocation.
enum RequestID {
    private static let high = UInt64.random(in: 0..<(1 << 30))
    private static let low = Atomic<UInt64>(.random(in: .min ... .max))
    private static let digits: StaticString =
        "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ._"

    static func make() -> String {
        var number = low.wrappingAdd(1, ordering: .relaxed).newValue
        // SAFETY: exactly 15 bytes are written, and each digit's index is below 64.
        return String(unsafeUninitializedCapacity: 15) { text in
            for index in 0..<15 {
                if index == 10 { number = high }
                text[14 - index] = digits.utf8Start[Int(number & 63)]
                number >>= 6
            }
            return 15
        }
    }
}
