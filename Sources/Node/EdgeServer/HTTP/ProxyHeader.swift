import NIOCore

/// The header with which a TCP balancer names its client: HAProxy's PROXY protocol, versions 1 and 2.
enum ProxyHeader: Equatable {
    case incomplete
    case invalid
    /// `client` is nil for the balancer's own connections, such as health checks.
    case complete(length: Int, client: String?)

    private static let textSignature = Array("PROXY ".utf8)
    private static let binarySignature = Array("\r\n\r\n\0\r\nQUIT\n".utf8)
    private static let longestText = 107
    /// Balancers add fields of some hundred bytes at most.
    static let longest = 4_096

    /// Reads the first bytes of a connection.
    init(_ bytes: [UInt8]) {
        if bytes.starts(with: Self.textSignature) {
            self = Self.text(bytes.prefix(Self.longestText))
        } else if bytes.starts(with: Self.binarySignature) {
            self = Self.binary(bytes)
        } else {
            let mayBeOne =
                Self.textSignature.starts(with: bytes) || Self.binarySignature.starts(with: bytes)
            self = mayBeOne ? .incomplete : .invalid
        }
    }

    /// `PROXY TCP4 source destination port port`, or `PROXY UNKNOWN` and anything.
    private static func text(_ bytes: ArraySlice<UInt8>) -> ProxyHeader {
        guard let end = bytes.firstIndex(of: UInt8(ascii: "\n")) else {
            return bytes.count < longestText ? .incomplete : .invalid
        }
        guard bytes[end - 1] == UInt8(ascii: "\r") else { return .invalid }
        let words = bytes[..<(end - 1)].split(
            separator: UInt8(ascii: " "), omittingEmptySubsequences: false
        )
        .map { String(decoding: $0, as: UTF8.self) }
        if words[1] == "UNKNOWN" { return .complete(length: end + 1, client: nil) }
        guard words.count == 6, UInt16(words[4]) != nil, UInt16(words[5]) != nil,
            let source = try? SocketAddress(ipAddress: words[2], port: 0),
            words[1] == (source.protocol == .inet ? "TCP4" : "TCP6")
        else { return .invalid }
        return .complete(length: end + 1, client: source.ipAddress)
    }

    ///     12 version and command   13 family and transport   14 length of the rest   16 source
    private static func binary(_ bytes: [UInt8]) -> ProxyHeader {
        guard bytes.count >= 16 else { return .incomplete }
        let length = 16 + (Int(bytes[14]) << 8) + Int(bytes[15])
        let (isLocal, isProxied) = (bytes[12] == 0x20, bytes[12] == 0x21)
        guard isLocal || isProxied, length <= longest else { return .invalid }
        guard bytes.count >= length else { return .incomplete }
        let addressSizes: [UInt8: Int] = [0x11: 4, 0x21: 16]
        guard isProxied, let size = addressSizes[bytes[13]] else {
            return .complete(length: length, client: nil)
        }
        guard length >= 16 + 2 * size + 4,
            let source = try? SocketAddress(
                packedIPAddress: ByteBuffer(bytes: bytes[16..<(16 + size)]), port: 0)
        else { return .invalid }
        return .complete(length: length, client: source.ipAddress)
    }
}
