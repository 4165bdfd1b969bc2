public import NIOCore
import NIOWebSocket

extension WebSocketAssembler {
    private static let previewFrames = 16

    /// Shows the first messages in input that has not been decoded yet, and changes nothing.
    ///
    /// - Parameter limitBytes: for the expanded messages together.
    /// - Returns: false unless the input is a few complete messages and nothing else.
    public func preview(
        _ input: ByteBuffer, limitBytes: Int, _ body: (UnsafeRawBufferPointer) -> Void
    ) -> Bool {
        var (input, copy) = (input, self)
        copy.maximumBytes = limitBytes
        for _ in 0..<Self.previewFrames {
            guard let frame = Self.readShortFrame(&input), frame.length <= copy.maximumBytes,
                case .message(let message, _) = copy.take(frame)
            else { return false }
            message.withUnsafeReadableBytes(body)
            if input.readableBytes == 0 { return true }
            copy.maximumBytes -= message.readableBytes
        }
        return false
    }

    /// A masked text or binary frame that is a complete message of under 64 KiB.
    private static func readShortFrame(_ input: inout ByteBuffer) -> WebSocketFrame? {
        guard let first: UInt8 = input.readInteger(), let second: UInt8 = input.readInteger(),
            let kind = ServerFrame(rawValue: first & ~0x40), kind == .text || kind == .binary,
            (0x80...0xfe).contains(second),
            let length = second == 0xfe ? input.readInteger() : UInt16(second & 0x7f),
            let mask = input.readSlice(length: 4), let data = input.readSlice(length: Int(length))
        else { return nil }
        return WebSocketFrame(
            fin: true, rsv1: first & 0x40 != 0, opcode: kind == .text ? .text : .binary,
            maskKey: WebSocketMaskingKey(mask.readableBytesView), data: data)
    }
}
