import EdgeTypes
import NIOHTTP1
import Providers

/// The parts of a request's head that matter, found in one pass over its fields.
struct HTTPFields {
    var method = HTTPMethod.GET
    var target = ""
    var host = ""
    var hosts = 0
    var authorization: String?
    /// Without its quotes, if it has any.
    var idempotencyKey: String?
    /// The header's value as it was sent, if it has quotes or trailing space.
    var verbatimKey: String?
    /// The request has several `Idempotency-Key` headers that differ.
    var hasRivalKeys = false
    /// `Downpour-Deadline`.
    var deadline: String?
    var origin: String?
    /// Of a browser's preflight: `Access-Control-Request-Headers`.
    var requestedHeaders: String?
    /// `Transfer-Encoding`, if it is more than `chunked`.
    var unknownCoding: String?
    var trace: TraceContext?
    var user: String?
    var users = 0
    var isForwarded = false
    /// `X-Forwarded-For`; several are joined.
    var forwardedFor: String?
    var webhook = WebhookHeaders()
    /// All headers of a request to `/v1/payments/`, by their names in lower case.
    var providerHeaders: [String: String] = [:]
    var isJSON = false
    var hasUpgrade = false
    /// The complete head of a request that asks for another protocol.
    var upgradeHead: HTTPRequestHead?
    var expectsContinue = false
    /// As announced; 0 where it is not.
    var contentLength = 0
    private var count = 0
    private var sizeBytes = 0

    init() {}

    init(_ head: HTTPRequestHead) {
        method = head.method
        target = head.uri
        for (name, value) in head.headers { take(name, value) }
        if target.utf8.starts(with: "/v1/payments/".utf8) {
            for (name, value) in head.headers {
                providerHeaders[name.lowercased()] = value.trimmingHeaderSpace
            }
        }
        guard hasUpgrade else { return }
        upgradeHead = head
        upgradeHead?.headers = HTTPHeaders(head.headers.map { ($0, $1.trimmingHeaderSpace) })
    }

    private mutating func take(_ name: String, _ value: String) {
        var name = name
        name.withUTF8 {
            take(UnsafeRawBufferPointer($0), valueBytes: value.utf8.count) { isTrimmed in
                isTrimmed ? value.trimmingHeaderSpace : value
            }
        }
    }

    /// - Parameter value: gives the value, without the space around it or as it was sent. It is
    ///   called only for the fields that matter.
    @inline(__always)
    mutating func take(
        _ name: UnsafeRawBufferPointer, valueBytes: Int, _ value: (_ isTrimmed: Bool) -> String
    ) {
        count += 1
        sizeBytes += name.count + valueBytes
        add(name, value(true))
        if Self.equal(name, "idempotency-key"), case let sent = value(false), sent != idempotencyKey
        {
            verbatimKey = sent
        }
    }

    func isTooLarge(_ limits: ServerLimits) -> Bool {
        count > limits.headerFields || sizeBytes > limits.headerBytes
    }

    /// Lengths tell most names apart: few bytes are compared.
    private mutating func add(_ name: UnsafeRawBufferPointer, _ value: @autoclosure () -> String) {
        switch name.count {
        case 4:
            if Self.equal(name, "host") {
                host = value()
                hosts += 1
            }
        case 6:
            if Self.equal(name, "origin") {
                origin = value()
            } else if Self.equal(name, "x-user") {
                user = value()
                users += 1
            } else if Self.equal(name, "expect") {
                expectsContinue = Self.equal(value(), "100-continue")
            }
        case 7: if Self.equal(name, "upgrade") { hasUpgrade = true }
        case 10: if Self.equal(name, "webhook-id") { webhook.id = value() }
        case 11: if Self.equal(name, "traceparent") { trace = TraceContext(value()) }
        case 9: if Self.equal(name, "forwarded") { isForwarded = true }
        case 12: if Self.equal(name, "content-type") { isJSON = Self.isJSON(value()) }
        case 13:
            if Self.equal(name, "authorization") { authorization = value().withOneSpaceAfterBearer }
        case 14:
            if Self.equal(name, "content-length") { contentLength = Int(value()) ?? .max }
        case 15:
            if Self.equal(name, "idempotency-key") {
                let key = value().unquoted
                if let idempotencyKey, idempotencyKey != key { hasRivalKeys = true }
                idempotencyKey = key
            } else if Self.equal(name, "x-forwarded-for") {
                isForwarded = true
                let added = value()
                forwardedFor = forwardedFor.map { $0 + ", " + added } ?? added
            }
        case 17:
            if Self.equal(name, "transfer-encoding"), !Self.equal(value(), "chunked") {
                unknownCoding = value()
            } else if Self.equal(name, "downpour-deadline") {
                deadline = value()
            } else if Self.equal(name, "webhook-timestamp") {
                webhook.timestamp = value()
            } else if Self.equal(name, "webhook-signature") {
                webhook.signature = value()
            }
        case 30:
            if Self.equal(name, "access-control-request-headers") {
                let added = value()
                requestedHeaders = requestedHeaders.map { $0 + "," + added } ?? added
            }
        default: break
        }
    }

    /// Compares without regard to the case of ASCII letters.
    ///
    /// - Parameter lower: in lower case.
    @inline(__always)
    private static func equal(_ bytes: UnsafeRawBufferPointer, _ lower: StaticString) -> Bool {
        guard bytes.count == lower.utf8CodeUnitCount else { return false }
        for index in 0..<bytes.count {
            let byte = bytes[index]
            let folded = byte >= 0x41 && byte <= 0x5a ? byte | 0x20 : byte
            guard folded == lower.utf8Start[index] else { return false }
        }
        return true
    }

    private static func equal(_ text: String, _ lower: StaticString) -> Bool {
        var text = text
        return text.withUTF8 { equal(UnsafeRawBufferPointer($0), lower) }
    }

    private static func isJSON(_ value: String) -> Bool {
        let type = value.prefix { $0 != ";" }
        return String(type).trimmingHeaderSpace.lowercased() == "application/json"
    }
}
