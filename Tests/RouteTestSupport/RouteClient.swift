import DownpourClient
import Foundation
import HTTPTypes
import Hummingbird
import Logging
import NIOCore
import NIOEmbedded
import Synchronization

/// Calls an application's routes without a socket.
///
/// HummingbirdTesting does the same, but would add AsyncHTTPClient to every build of the tests.
package struct RouteClient: Sendable {
    package struct Reply: Sendable {
        package let status: Int
        package let headers: HTTPFields
        package let text: String

        /// Null if the body is not JSON.
        package var json: JSON {
            (try? JSONDecoder().decode(JSON.self, from: Data(text.utf8))) ?? .null
        }

        /// The end of a problem's `type`.
        package var problem: String? {
            json["type"]?.text?.split(separator: ":").last.map(String.init)
        }

        package subscript(key: String) -> JSON? { json[key] }
    }

    package struct UnexpectedReply: Error, CustomStringConvertible {
        package let description: String
    }

    private let respond: @Sendable (Request) async throws -> Response
    private var headers = ["Host": "127.0.0.1"]

    package init<Responder: HTTPResponder>(_ responder: Responder)
    where Responder.Context: InitializableFromSource<ApplicationRequestContextSource> {
        respond = { request in
            let source = ApplicationRequestContextSource(
                channel: NIOAsyncTestingChannel(), logger: Logger(label: "routes"))
            return try await responder.respond(to: request, context: .init(source: source))
        }
    }

    /// A client that also sends this header.
    package func with(_ name: String, _ value: String) -> RouteClient {
        var client = self
        client.headers[name] = value
        return client
    }

    package func with(token: String) -> RouteClient { with("Authorization", "Bearer \(token)") }

    /// - Parameter line: the method and the path, such as `GET /healthz`.
    package func send(_ line: String, _ body: String? = nil) async throws -> Reply {
        let words = line.split(separator: " ", maxSplits: 1).map(String.init)
        var head = HTTPRequest(
            method: .init(words[0])!, scheme: "http", authority: headers["Host"], path: words[1])
        if let body {
            head.headerFields[.contentType] = "application/json"
            head.headerFields[.contentLength] = String(body.utf8.count)
        }
        for (name, value) in headers where name != "Host" {
            head.headerFields[.init(name)!] = value
        }
        let response = try await respond(
            Request(head: head, body: .init(buffer: ByteBuffer(string: body ?? ""))))
        let collector = Collector()
        try await response.body.write(collector)
        return Reply(
            status: response.status.code, headers: response.headers,
            text: String(buffer: collector.bytes.withLock { $0 }))
    }

    /// The JSON of a reply that must be a success.
    @discardableResult
    package func call(_ line: String, _ body: String? = nil) async throws -> JSON {
        let reply = try await send(line, body)
        guard (200..<300).contains(reply.status) else {
            throw UnexpectedReply(description: "\(line) replied \(reply.status): \(reply.text)")
        }
        return reply.json
    }

    private final class Collector: ResponseBodyWriter, Sendable {
        let bytes = Mutex(ByteBuffer())

        func write(_ buffer: ByteBuffer) {
            bytes.withLock { _ = $0.writeImmutableBuffer(buffer) }
        }

        func finish(_ trailingHeaders: HTTPFields?) {}
    }
}

extension JSON {
    /// Empty unless this is an array.
    package var elements: [JSON] { if case .array(let values) = self { values } else { [] } }
}
