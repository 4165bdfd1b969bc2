import Authentication
import NIOCore
import NIOSSL

/// Adds TLS to an admin connection that begins with a handshake, and leaves the pipeline.
///
/// Balancers and Prometheus use the same port without TLS.
final class TLSDetector: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer

    /// The type of TLS's first record. No HTTP request begins with this byte.
    private static let handshake: UInt8 = 0x16

    private let tls: TLSHolder
    private let connection: AdminConnection
    private var hasDecided = false

    init(_ tls: TLSHolder, for connection: AdminConnection) {
        self.tls = tls
        self.connection = connection
        connection.lacksTLS = true
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !hasDecided, let first = unwrapInboundIn(data).readableBytesView.first else {
            return context.fireChannelRead(data)
        }
        hasDecided = true
        let pipeline = context.pipeline.syncOperations
        if first == Self.handshake {
            let handler = NIOSSLServerHandler(context: tls.context)
            do { try pipeline.addHandler(handler, position: .after(self)) } catch {
                return context.close(promise: nil)
            }
            connection.lacksTLS = false
        }
        context.fireChannelRead(data)
        pipeline.removeHandler(self, promise: nil)
    }
}
