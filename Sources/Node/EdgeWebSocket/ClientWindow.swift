import NIOCore

/// The end of what a client has sent compressed.
///
/// Safari and the web views of iOS 15 agree to `client_no_context_takeover`, and then refer to
/// their earlier messages. No header tells such a client from the others, so every connection keeps
/// its first messages until it has shown that it needs none of them.
struct ClientWindow {
    private enum State {
        case observing(commandsLeft: Int)
        case keepsContext
        case resetsContext
    }

    /// The farthest that deflate can refer back.
    private static let windowBytes = 32 * 1_024
    /// Commands are so alike that a client with a context refers to it long before so many.
    private static let observedCommands = 16
    /// A shorter message, such as a pong, has too little to repeat.
    private static let leastCommandBytes = 16

    private var state = State.observing(commandsLeft: observedCommands)
    private var bytes: [UInt8] = []

    mutating func expand(_ compressed: ByteBuffer, with codec: MessageDeflate, limitBytes: Int)
        throws(MessageDeflate.Failure) -> ByteBuffer
    {
        switch state {
        case .resetsContext: return try codec.expand(compressed, limitBytes: limitBytes)
        case .keepsContext:
            return keep(try codec.expand(compressed, after: bytes, limitBytes: limitBytes))
        case .observing(let commandsLeft):
            let message: ByteBuffer
            do {
                message = try codec.expand(compressed, limitBytes: limitBytes)
            } catch {
                guard error == .malformed, !bytes.isEmpty else { throw error }
                state = .keepsContext
                return try expand(compressed, with: codec, limitBytes: limitBytes)
            }
            let left = commandsLeft - (message.readableBytes < Self.leastCommandBytes ? 0 : 1)
            guard left > 0 else {
                (state, bytes) = (.resetsContext, [])
                return message
            }
            state = .observing(commandsLeft: left)
            return keep(message)
        }
    }

    private mutating func keep(_ message: ByteBuffer) -> ByteBuffer {
        let added = message.readableBytesView.suffix(Self.windowBytes)
        bytes.removeFirst(max(0, bytes.count + added.count - Self.windowBytes))
        bytes += added
        return message
    }
}
