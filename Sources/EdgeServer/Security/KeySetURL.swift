import Foundation
import NIOCore
import NIOHTTP1
import NIOPosix
import NIOSSL

/// The address of an issuer's keys, and the client that downloads them.
struct KeySetURL: Sendable, CustomStringConvertible {
    private static let timeoutSeconds: Int64 = 5
    /// Downloads have a thread of their own, which serves no client.
    private static let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)

    private let isSecure: Bool
    private let host: String
    private let port: Int
    private let authority: String
    private let target: String
    /// Without the query, which may hold a credential.
    let description: String

    init(_ text: String) throws(TokenKeyError) {
        guard let parts = URLComponents(string: text), let scheme = parts.scheme?.lowercased(),
            ["http", "https"].contains(scheme), let name = parts.host, !name.isEmpty,
            parts.user == nil, (1...65_535).contains(parts.port ?? 1)
        else { throw TokenKeyError("expected a URL such as https://login.example.com/jwks.json") }
        let host = name.trimmingCharacters(in: CharacterSet(charactersIn: "[]"))
        let loopback = ["127.0.0.0/8", "::1"].compactMap { IPNetwork($0) }
        guard
            scheme == "https" || host == "localhost"
                || loopback.contains(where: { $0.contains(host) })
        else {
            throw TokenKeyError(
                "keys from http://\(name) could be replaced on the way; use https, or a file")
        }
        let path = parts.percentEncodedPath.isEmpty ? "/" : parts.percentEncodedPath
        let suffix: String = parts.port.map { ":\($0)" } ?? ""
        let query: String = parts.percentEncodedQuery.map { "?\($0)" } ?? ""
        self.host = host
        isSecure = scheme == "https"
        port = parts.port ?? (scheme == "https" ? 443 : 80)
        authority = (host.contains(":") ? "[\(host)]" : host) + suffix
        target = path + query
        description = "\(scheme)://\(authority)\(path)"
    }

    /// One GET, which follows no redirect and takes at most 5 s.
    func download() async throws -> [UInt8] {
        let tls = isSecure ? try Self.tlsContext() : nil
        let loop = Self.group.next()
        let body = loop.makePromise(of: [UInt8].self)
        loop.execute {
            let timeout = loop.scheduleTask(in: .seconds(Self.timeoutSeconds)) {
                body.fail(TokenKeyError("no complete reply within \(Self.timeoutSeconds) s"))
            }
            let connected = connect(on: loop, tls: tls)
            connected.flatMapThrowing { try request(on: $0, body) }.cascadeFailure(to: body)
            body.futureResult.whenComplete { _ in
                timeout.cancel()
                connected.whenSuccess { $0.close(promise: nil) }
            }
        }
        return try await body.futureResult.get()
    }

    private static func tlsContext() throws -> NIOSSLContext {
        var configuration = TLSConfiguration.makeClientConfiguration()
        configuration.minimumTLSVersion = .tlsv12
        if let path = ProcessInfo.processInfo.environment["SSL_CERT_FILE"], !path.isEmpty {
            configuration.trustRoots = .file(path)
        }
        return try NIOSSLContext(configuration: configuration)
    }

    private func connect(
        on loop: any EventLoop, tls: NIOSSLContext?
    ) -> EventLoopFuture<any Channel> {
        // Without a name, NIOSSL checks the certificate against the peer's address.
        let name: String? = IPNetwork(host) == nil ? host : nil
        return ClientBootstrap(group: loop).connectTimeout(.seconds(Self.timeoutSeconds))
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    let pipeline = channel.pipeline.syncOperations
                    if let tls {
                        try pipeline.addHandler(
                            NIOSSLClientHandler(context: tls, serverHostname: name))
                    }
                    try pipeline.addHTTPClientHandlers()
                }
            }.connect(host: host, port: port)
    }

    private func request(on channel: any Channel, _ body: EventLoopPromise<[UInt8]>) throws {
        let headers = HTTPHeaders([
            ("Host", authority), ("Accept", "application/json, */*"), ("Connection", "close"),
            ("User-Agent", "downpour/" + NodeRunner.version),
        ])
        let head = HTTPRequestHead(version: .http1_1, method: .GET, uri: target, headers: headers)
        try channel.pipeline.syncOperations.addHandler(Receiver(body))
        channel.write(HTTPClientRequestPart.head(head), promise: nil)
        channel.writeAndFlush(HTTPClientRequestPart.end(nil), promise: nil)
    }

    private final class Receiver: ChannelInboundHandler {
        typealias InboundIn = HTTPClientResponsePart

        private let body: EventLoopPromise<[UInt8]>
        private var bytes: [UInt8] = []

        init(_ body: EventLoopPromise<[UInt8]>) { self.body = body }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            switch unwrapInboundIn(data) {
            case .head(let head):
                guard head.status.code != 200 else { return }
                let advice = head.status.code / 100 == 3 ? "; use the URL that it redirects to" : ""
                body.fail(TokenKeyError("the server replied \(head.status.code)" + advice))
            case .body(let part):
                guard bytes.count + part.readableBytes <= SecretFile.limitBytes else {
                    return body.fail(TokenKeyError("the reply is larger than 1 MiB"))
                }
                bytes.append(contentsOf: part.readableBytesView)
            case .end: body.succeed(bytes)
            }
        }

        func errorCaught(context: ChannelHandlerContext, error: any Error) {
            // Many servers end a reply by closing without TLS's farewell.
            if case .uncleanShutdown? = error as? NIOSSLError { return }
            body.fail(error)
        }

        func channelInactive(context: ChannelHandlerContext) {
            body.fail(TokenKeyError("the server closed the connection before its reply ended"))
        }
    }
}
