import CCurl
import Foundation

/// One HTTP/1.1 request to another server.
///
/// Certificates are checked against the system's authorities and those in `SSL_CERT_FILE`. If a
/// reused connection breaks before the reply begins, the request is sent once more.
package struct HTTPCall: Sendable {
    package var method: String
    /// May have a user and a password, for basic authentication.
    package var url: String
    package var headers: [(String, String)]
    package var body: [UInt8]?
    /// For the whole request, from resolving the host to the end of the reply.
    package var timeoutMs: Int
    /// The rest of a longer body is not read.
    package var replyLimitBytes = 16 << 20
    /// Whether `http_proxy` and the related variables apply. They never do to loopback.
    package var usesProxy = true
    package var followsRedirects = false
    /// A file of certificates that replaces the usual ones.
    package var authorities: String?

    package init(
        _ method: String = "GET", _ url: String, headers: [(String, String)] = [],
        body: [UInt8]? = nil, timeoutMs: Int
    ) {
        self.method = method
        self.url = url
        self.headers = headers
        self.body = body
        self.timeoutMs = timeoutMs
    }

    /// Returns the reply whatever its status is. Cancelling the task does not end the request.
    ///
    /// Each concurrent request has a connection of its own, so the caller must limit their number.
    package func send() async throws(CurlFailure) -> HTTPReply {
        let handle = CurlHandle()
        try prepare(handle)
        return try reply(after: await TransferThread.shared.run(handle), from: handle)
    }

    /// Blocks until the reply has ended. The handle keeps its connection for the next call.
    ///
    /// - Parameter adjust: may set further options.
    package func perform(on handle: CurlHandle, adjust: (CurlHandle) -> Void = { _ in })
        throws(CurlFailure) -> HTTPReply
    {
        defer { handle.reset() }
        try prepare(handle)
        adjust(handle)
        return try reply(after: handle.perform(), from: handle)
    }

    private func prepare(_ handle: CurlHandle) throws(CurlFailure) {
        let lines = headers.map { $1.isEmpty ? "\($0);" : "\($0): \($1)" }
        guard !lines.contains(where: { $0.utf8.contains { $0 == 0 || $0 == 10 || $0 == 13 } })
        else { throw CurlFailure(CURLE_BAD_FUNCTION_ARGUMENT, "a header has a line break") }
        handle.prepare(
            url, protocols: "http,https", upload: body ?? [], timeoutMs: timeoutMs,
            replyLimitBytes: replyLimitBytes)
        handle.set(CURLOPT_HTTP_VERSION, Int(CURL_HTTP_VERSION_1_1))
        handle.set(CURLOPT_PATH_AS_IS, 1)
        if !usesProxy { handle.set(CURLOPT_NOPROXY, "*") }
        if let authorities { handle.trustOnly(authorities) }
        if followsRedirects {
            handle.set(CURLOPT_FOLLOWLOCATION, 1)
            handle.set(
                CURLOPT_POSTREDIR, Int(CURL_REDIR_POST_301 | CURL_REDIR_POST_302))
            handle.set(CURLOPT_MAXREDIRS, 5)
        }
        if body != nil || method == "POST" || method == "PUT" {
            handle.set(CURLOPT_POST, 1)
            handle.set(CURLOPT_POSTFIELDSIZE, body?.count ?? 0)
        }
        if method == "HEAD" { handle.set(CURLOPT_NOBODY, 1) }
        handle.set(CURLOPT_CUSTOMREQUEST, method)
        // A name without a value removes a header that libcurl would add.
        let isTyped = headers.contains { $0.0.lowercased() == "content-type" }
        handle.set(
            CURLOPT_HTTPHEADER, list: lines + ["Expect:"] + (isTyped ? [] : ["Content-Type:"]))
    }

    private func reply(after code: CURLcode, from handle: CurlHandle) throws(CurlFailure)
        -> HTTPReply
    {
        let reply = HTTPReply(
            status: handle.status, body: handle.received, isTruncated: handle.isTruncated,
            head: handle.dialogue)
        if code == CURLE_OK || reply.isTruncated { return reply }
        // Many servers end a reply that has no length by closing without TLS's close_notify.
        if code == CURLE_RECV_ERROR, handle.errorText.contains("unexpected eof"),
            reply.isEndedByClosing
        {
            return reply
        }
        throw handle.failure(code)
    }
}
