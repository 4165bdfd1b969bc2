public import EdgeMemory
public import NIOCore

/// Writes a server's frames. They have no mask, so one encoded frame serves any number of sockets.
public enum ServerFrame: UInt8, Sendable {
    case text = 0x81
    case binary = 0x82
    case close = 0x88
    case pong = 0x8a

    public func append(_ payload: UnsafeRawBufferPointer, to sink: inout ByteSink) {
        header(length: payload.count) { sink.append(byte: $0) }
        sink.append(payload)
    }

    public func encode(_ payload: UnsafeRawBufferPointer) -> ByteBuffer {
        var buffer = ByteBufferAllocator().buffer(capacity: payload.count + 10)
        append(payload, to: &buffer)
        return buffer
    }

    public func append(_ payload: UnsafeRawBufferPointer, to buffer: inout ByteBuffer) {
        header(length: payload.count) { buffer.writeInteger($0) }
        buffer.writeBytes(payload)
    }

    /// A close frame. The reason is cut to the 123 bytes that fit, so it should be ASCII.
    public static func closing(_ code: UInt16, reason: String) -> ByteBuffer {
        let payload = [UInt8(code >> 8), UInt8(code & 0xff)] + reason.utf8.prefix(123)
        return payload.withUnsafeBytes(close.encode)
    }

    private func header(length: Int, _ append: (UInt8) -> Void) {
        append(rawValue)
        guard length > 125 else { return append(UInt8(length)) }
        let isShort = length <= 0xffff
        append(isShort ? 126 : 127)
        for shift in stride(from: isShort ? 8 : 56, through: 0, by: -8) {
            append(UInt8(truncatingIfNeeded: length >> shift))
        }
    }
}
