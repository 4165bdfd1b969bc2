import DownpourClient
import Foundation
import HTTPTypes
import Hummingbird
import NIOCore

/// A request, with the ways in which handlers read it.
struct Call: Sendable {
    static let maxBodyBytes = 64 << 10

    let request: Request
    let context: MarketContext
    let platform: Platform

    var hasBody: Bool {
        request.headers[.transferEncoding] != nil || request.headers[.contentLength] ?? "0" != "0"
    }

    /// Reads the body, a JSON object with no other fields than these.
    func body(_ fields: String...) async throws -> Field {
        let type = request.headers[.contentType]?.lowercased() ?? ""
        guard type.hasPrefix("application/json") else {
            throw Problem(
                .unsupportedMediaType, "media-type", "Content-Type must be application/json",
                field: "Content-Type")
        }
        let buffer: ByteBuffer
        do {
            buffer = try await request.body.collect(upTo: Self.maxBodyBytes)
        } catch is NIOTooManyBytesError {
            let detail = "body must be at most \(Self.maxBodyBytes) bytes"
            throw Problem(.contentTooLarge, "too-large", detail, field: "body")
        } catch {
            throw Problem.invalid("body", "is incomplete")
        }
        try Self.checkShape(of: buffer.readableBytesView)
        guard String(validating: buffer.readableBytesView, as: UTF8.self) != nil,
            let json = try? JSONDecoder().decode(JSON.self, from: Data(buffer.readableBytesView))
        else { throw Problem.invalid("body", "must be JSON in UTF-8") }
        return try Field(name: "", value: json).object(fields)
    }

    /// Limits the values and their nesting, because decoding each one is costly, and the names,
    /// because hashing one takes time that grows with the square of its combining marks.
    private static func checkShape(of json: ByteBufferView) throws(Problem) {
        var (depth, values, isInText, isEscaped) = (0, 0, false, false)
        var textBytes = 0
        for byte in json {
            if isInText { textBytes += 1 }
            switch Unicode.Scalar(byte) {
            case _ where isEscaped: isEscaped = false
            case "\"": (isInText, textBytes) = (!isInText, isInText ? textBytes : 0)
            case let scalar where isInText: isEscaped = scalar == "\\"
            case "[", "{": (depth, values) = (depth + 1, values + 1)
            case "]", "}": depth -= 1
            case ",": values += 1
            case ":" where textBytes > 1_024: throw .invalid("body", "has a name that is too long")
            default: break
            }
            guard depth <= 8 else { throw .invalid("body", "must be nested at most 8 deep") }
            guard values <= 1_000 else {
                let detail = "body must have at most 1000 values"
                throw Problem(.contentTooLarge, "too-large", detail, field: "body")
            }
        }
    }

    /// A parameter of the query string, in which `+` is a space. Repeated ones become a list.
    func query(_ name: String) -> Field {
        let texts = (request.uri.query ?? "").split(separator: "&").filter {
            $0.hasPrefix(name + "=")
        }
        .map { String($0.dropFirst(name.count + 1)).replacing("+", with: " ") }
        return Self.parameter(name, texts.isEmpty ? nil : texts.joined(separator: ","))
    }

    /// A parameter of the path.
    func path(_ name: String) -> Field { Self.parameter(name, context.parameters.get(name)) }

    func header(_ name: String) -> Field {
        let text = HTTPField.Name(name).flatMap { request.headers[$0] }
        return Field(name: name, value: text.map(JSON.text), isParameter: true)
    }

    /// A parameter that is not UTF-8 becomes a value that no way of reading accepts.
    private static func parameter(_ name: String, _ text: String?) -> Field {
        let value = text.map { $0.removingPercentEncoding.map(JSON.text) ?? .object([:]) }
        return Field(name: name, value: value, isParameter: true)
    }

    /// The client's IP address. Behind a proxy, it is the one that the proxy added last.
    var clientAddress: String {
        if platform.isBehindProxy, let name = HTTPField.Name("X-Forwarded-For"),
            let last = request.headers[name]?.split(separator: ",").last
        {
            return last.trimmingCharacters(in: .whitespaces)
        }
        return context.remoteAddress?.ipAddress ?? "unknown"
    }

    /// `clientAddress`, or for IPv6 its /64, because one subscriber has all of those addresses.
    var clientNetwork: String {
        let address = clientAddress
        guard case .v6(let parsed)? = try? SocketAddress(ipAddress: address, port: 0) else {
            return address
        }
        // SAFETY: the bytes are copied while the address is alive.
        let bytes = withUnsafeBytes(of: parsed.address.sin6_addr) { Array($0) }
        let isIPv4 = bytes.starts(with: [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 255, 255])
        return (isIPv4 ? bytes.suffix(4) : bytes.prefix(8)).map { String($0) }.joined(
            separator: ".")
    }

    /// Takes one from a rate limit that all copies share, and throws status 429 if it is used up.
    func limit(_ action: String, by key: String, to count: Int, per period: Duration) async throws {
        let name = "market:\(action):\(Crypto.digest(key).prefix(32))"
        let decision = try await platform.edge.call(.rateTake(name, count: count, per: period))
        guard decision.outcome != .allowed else { return }
        throw Problem.throttled(forMs: Int64(decision.retryAfterMs))
    }
}

struct MarketContext: RequestContext {
    var coreContext: CoreRequestContextStorage
    let remoteAddress: SocketAddress?

    init(source: ApplicationRequestContextSource) {
        coreContext = CoreRequestContextStorage(source: source)
        remoteAddress = source.channel.remoteAddress
    }
}

extension Response {
    static var noContent: Response { Response(status: .noContent) }

    static func json(_ value: some Encodable, status: HTTPResponse.Status = .ok) throws -> Response
    {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return bytes(ByteBuffer(bytes: try encoder.encode(value)), status: status)
    }

    static func bytes(
        _ body: ByteBuffer, type: String = "application/json", status: HTTPResponse.Status = .ok
    ) -> Response {
        Response(status: status, headers: [.contentType: type], body: .init(byteBuffer: body))
    }
}
