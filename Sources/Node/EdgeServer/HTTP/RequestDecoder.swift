import NIOCore
import NIOHTTP1

/// NIO's request decoder, made to go on after an upgrade that the server ignores (RFC 9110, 7.8).
///
/// It also tells what NIO's does not: that a request has begun, before its head is complete.
package final class RequestDecoder: ByteToMessageDecoder {
    package typealias InboundOut = HTTPServerRequestPart

    private let limits: NIOHTTPDecoderLimitConfiguration
    private var decoder: HTTPRequestDecoder
    private var needsRestart = false
    /// True once input has come after the end of the last request.
    package private(set) var hasBegun = false
    /// True if that input began with `HEAD`, whose reply has no body even if it is an error.
    package private(set) var beganWithHEAD = false

    package init(headerBytes: Int, headerFields: Int) {
        var limits = NIOHTTPDecoderLimitConfiguration()
        limits.maxHeaderFieldSize = headerBytes
        limits.maxHeaderListSize = headerBytes
        limits.maxHeaderFieldCount = headerFields
        self.limits = limits
        decoder = HTTPRequestDecoder(leftOverBytesStrategy: .dropBytes, limitConfiguration: limits)
    }

    /// True if the request offers an upgrade, such as Java's `h2c`, after which the connection can
    /// go on with HTTP/1.1. Any other request with an `Upgrade` header must be its connection's last.
    package static func canIgnoreUpgrade(_ head: HTTPRequestHead) -> Bool {
        let offers = head.headers[canonicalForm: "upgrade"].map { $0.lowercased() }
        // A WebSocket client may send frames without waiting for the reply.
        guard head.method != .CONNECT, !offers.isEmpty, !offers.contains("websocket") else {
            return false
        }
        // Only with this token does NIO's decoder stop exactly at the end of the request.
        return head.headers["connection"].contains { value in
            !value.utf8.contains(UInt8(ascii: "\t"))
                && value.split(separator: ",").contains {
                    String($0).trimmingHeaderSpace.lowercased() == "upgrade"
                }
        }
    }

    /// The handler behind this decoder calls this at the end of every request.
    @inline(__always)
    package func requestEnded(ignoringUpgrade: Bool) {
        hasBegun = false
        beganWithHEAD = false
        needsRestart = ignoringUpgrade
    }

    package func decode(context: ChannelHandlerContext, buffer: inout ByteBuffer) throws
        -> DecodingState
    {
        if !hasBegun {
            hasBegun = true
            beganWithHEAD = buffer.getInteger(at: buffer.readerIndex) == UInt32(0x4845_4144)
        }
        let state = try decoder.decode(context: context, buffer: &buffer)
        guard needsRestart else {
            // NIO leaves an unfinished field in the buffer.
            if buffer.readableBytes > 0 { hasBegun = true }
            return state
        }
        needsRestart = false
        decoder.decoderRemoved(context: context)
        decoder = HTTPRequestDecoder(leftOverBytesStrategy: .dropBytes, limitConfiguration: limits)
        decoder.decoderAdded(context: context)
        return .continue
    }

    package func decodeLast(
        context: ChannelHandlerContext, buffer: inout ByteBuffer, seenEOF: Bool
    ) throws -> DecodingState {
        try decoder.decodeLast(context: context, buffer: &buffer, seenEOF: seenEOF)
    }

    package func decoderAdded(context: ChannelHandlerContext) {
        decoder.decoderAdded(context: context)
    }

    package func decoderRemoved(context: ChannelHandlerContext) {
        decoder.decoderRemoved(context: context)
    }
}
