public import JSON

/// The two encodings of Centrifugo's client protocol.
public enum WireFormat: UInt8, Sendable, CaseIterable {
    /// Text frames with one JSON object per line.
    case json = 0
    /// Binary frames with Protobuf messages, each behind its length as a varint.
    case protobuf
}

/// One command of a viewer. Its text fields point into the frame that it was read from.
public struct ClientCommand {
    /// The raw values are the field numbers of the protocol's `Command` message.
    public enum Kind: UInt32, Sendable, CaseIterable {
        /// A command without a request that this server knows. With id 0 it is a pong.
        case none = 0
        case connect = 4
        case subscribe, unsubscribe, publish, presence, presenceStats, history, ping, send, rpc
        case refresh

        /// The name of the request's field, and of its result's, in JSON.
        var name: StaticString {
            switch self {
            case .none: ""
            case .connect: "connect"
            case .subscribe: "subscribe"
            case .unsubscribe: "unsubscribe"
            case .publish: "publish"
            case .presence: "presence"
            case .presenceStats: "presence_stats"
            case .history: "history"
            case .ping: "ping"
            case .send: "send"
            case .rpc: "rpc"
            case .refresh: "refresh"
            }
        }
    }

    public var id: UInt32 = 0
    public var kind = Kind.none
    public var channel = WireText()
    public var token = WireText()
    public var method = WireText()
    /// The payload. In Protobuf it can be any bytes, so the caller checks that it is JSON.
    public var data = UnsafeRawBufferPointer(start: nil, count: 0)
    /// True if `epoch` and `offset` count: `recover` of a subscribe, `since` of a history.
    public var hasPosition = false
    public var epoch = WireText()
    public var offset: UInt64 = 0
    /// The most publications that a history returns. Negative means all.
    public var limit: Int32 = 0
    public var isReversed = false
    /// The features that a subscribe asks for, as bits.
    var flags: UInt64 = 0

    /// True if a subscribe that cannot recover must fail, so that the SDK reloads the app's state.
    public var rejectsUnrecovered: Bool { flags & 2 != 0 }
}

/// A frame does not follow the protocol. The server closes the connection.
public struct MalformedCommand: Error, Sendable {}

/// Reads the commands of one frame in order. It never traps, whatever the frame contains.
public struct CommandReader {
    private let frame: UnsafeRawBufferPointer
    private let format: WireFormat
    /// Where the next command begins.
    public private(set) var offset = 0

    public init(_ frame: UnsafeRawBufferPointer, format: WireFormat) {
        self.frame = frame
        self.format = format
    }

    /// Returns nil at the end of the frame.
    public mutating func next() throws(MalformedCommand) -> ClientCommand? {
        guard offset < frame.count else { return nil }
        switch format {
        case .json:
            var scanner = JSONScanner(frame, at: offset)
            if scanner.isAtEnd { return nil }
            guard let object = scanner.value() else { throw MalformedCommand() }
            offset = scanner.offset
            return try ClientCommand(json: object)
        case .protobuf:
            var reader = ProtobufReader(frame, at: offset)
            let message = try reader.lengthDelimited()
            offset = reader.offset
            return try ClientCommand(protobuf: message)
        }
    }
}
