import Authentication
import EdgeServer
import Glibc
import HummingbirdCore
import Logging
import NIOCore
import NIOHTTP1
import NIOHTTPTypes
import NIOHTTPTypesHTTP1

/// Sets up a connection of the admin listener: Hummingbird's HTTP/1.1, behind `AdminConnection`.
struct AdminChannel: HTTPChannelHandler {
    struct Value: ServerChildChannelValue {
        let http: NIOAsyncChannel<HTTPRequestPart, HTTPResponsePart>
        let departure: ClientDeparture

        var channel: any Channel { http.channel }
    }

    let responder: HTTPChannelHandler.Responder
    let shared: ServerShared
    let tls: TLSHolder?

    func setup(channel: any Channel, logger: Logger) -> EventLoopFuture<Value> {
        channel.eventLoop.makeCompletedFuture {
            let limits = shared.settings.limits
            // One small read at a time: the next one waits until these requests are served.
            let options = channel.syncOptions
            try options?.setOption(.maxMessagesPerRead, value: 1)
            try options?.setOption(
                .recvAllocator,
                value: FixedSizeRecvByteBufferAllocator(capacity: limits.httpQuantumBytes))
            try options?.setOption(
                .writeBufferWaterMark,
                value: ChannelOptions.Types.WriteBufferWaterMark(low: 8_192, high: 16_384))
            try options?.setOption(
                .tcpOption(.init(rawValue: TCP_NOTSENT_LOWAT)), value: limits.unsentKernelBytes)
            try options?.setOption(.tcpOption(.tcp_nodelay), value: 1)
            let decoder = RequestDecoder(headerBytes: 80 * 1_024, headerFields: 1_000)
            let pipeline = channel.pipeline.syncOperations
            let connection = AdminConnection(shared, decoder)
            if let tls { try pipeline.addHandler(TLSDetector(tls, for: connection)) }
            try pipeline.addHandler(HTTPResponseEncoder())
            try pipeline.addHandler(ByteToMessageHandler(decoder))
            try pipeline.addHandler(connection)
            try pipeline.addHandler(HTTP1ToHTTPServerCodec(secure: false))
            try pipeline.addHandler(HTTPConnectionStateHandler(logger: logger))
            let http = try NIOAsyncChannel<HTTPRequestPart, HTTPResponsePart>(
                wrappingChannelSynchronously: channel,
                configuration: .init(isOutboundHalfClosureEnabled: true))
            return Value(http: http, departure: connection.departure)
        }
    }

    func handle(value: Value, logger: Logger) async {
        await ClientDeparture.$current.withValue(value.departure) {
            await handleHTTP(asyncChannel: value.http, logger: logger)
        }
    }
}
