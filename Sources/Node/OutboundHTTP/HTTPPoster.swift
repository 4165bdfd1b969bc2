import EdgeTypes
import Foundation
import HTTPCalls
import NIOSSL

/// A server that the node calls, with the limits of those calls. They use no proxy.
///
/// Certificates are checked against the system's authorities, or those in `SSL_CERT_FILE`.
package final class HTTPPoster: Sendable {
    private static let systemAuthorities = "/etc/ssl/certs/ca-certificates.crt"

    package let url: OutboundURL
    private let timeoutMs: Int
    private let replyLimitBytes: Int
    private let authorities: String?

    /// - Parameter timeoutMs: for a whole request, from connecting to the end of the reply.
    /// - Parameter authorities: a file of certificates that replaces the usual ones.
    /// - Throws: if the trusted certificates cannot be loaded.
    package init(
        _ url: OutboundURL, timeoutMs: Int64 = 10_000, replyLimitBytes: Int = 64 << 10,
        authorities: String? = nil
    ) throws {
        self.url = url
        self.timeoutMs = Int(timeoutMs)
        self.replyLimitBytes = replyLimitBytes
        self.authorities = url.isSecure ? try authorities ?? Self.authorityFile() : nil
    }

    package func post(_ body: [UInt8], headers: [(String, String)]) async throws(CurlFailure)
        -> HTTPReply
    {
        try await call(url.target, body: body, headers: headers)
    }

    package func get(headers: [(String, String)]) async throws(CurlFailure) -> HTTPReply {
        try await call(url.target, body: nil, headers: headers)
    }

    /// Asks for another path and query of the same server: by default with POST if there is a body.
    package func call(
        _ target: String, method: String? = nil, body: [UInt8]?, headers: [(String, String)]
    ) async throws(CurlFailure) -> HTTPReply {
        precondition(target.utf8.first == UInt8(ascii: "/"), "a target must not change the host")
        var call = HTTPCall(
            method ?? (body == nil ? "GET" : "POST"), "\(url)\(target)",
            headers: headers + [("User-Agent", "downpour/" + Program.version)], body: body,
            timeoutMs: timeoutMs)
        if let value = url.authorization { call.headers.append(("Authorization", value)) }
        call.replyLimitBytes = replyLimitBytes
        call.usesProxy = false
        call.authorities = authorities
        return try await call.send()
    }

    /// libcurl shares the certificates of a single file between connections. With the system's
    /// folder too, it would read them all for each one.
    private static func authorityFile() throws -> String? {
        if let path = ProcessInfo.processInfo.environment["SSL_CERT_FILE"], !path.isEmpty {
            _ = try NIOSSLCertificate.fromPEMFile(path)
            return path
        }
        return FileManager.default.fileExists(atPath: systemAuthorities) ? systemAuthorities : nil
    }
}
