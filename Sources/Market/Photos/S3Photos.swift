import Foundation
import Logging

/// A bucket of S3, or of a service that takes its Signature Version 4.
struct S3Photos: PhotoStore {
    private let scheme: String
    /// With the port, if the URL has one.
    private let host: String
    private let prefix: String
    private let region: String
    private let accessKey: String
    private let secret: String
    private let curl = Curl(Self.part, connections: 16)

    init(_ text: String) throws(SettingError) {
        guard let url = URLComponents(string: text), let scheme = url.scheme,
            ["http", "https"].contains(scheme), let host = url.encodedHost, !host.isEmpty,
            let accessKey = url.user, let secret = url.password, url.fragment == nil,
            url.path.wholeMatch(of: /[A-Za-z0-9_.\/\-]*/) != nil,
            (url.queryItems ?? []).allSatisfy({ $0.name == "region" })
        else {
            throw SettingError(
                "PHOTOS_URL",
                "must be file:FOLDER, or like https://KEY:SECRET@bucket.host?region=NAME "
                    + "with the secret percent-encoded")
        }
        (self.scheme, self.accessKey, self.secret) = (scheme, accessKey, secret)
        self.host = host + (url.port.map { ":\($0)" } ?? "")
        prefix = url.path.hasSuffix("/") ? url.path : url.path + "/"
        region = url.queryItems?.first?.value ?? "us-east-1"
    }

    func write(_ jpeg: Data, to name: String) async throws { _ = try await send("PUT", name, jpeg) }
    func read(_ name: String) async throws -> Data? { try await send("GET", name) }
    func remove(_ name: String) async throws { _ = try await send("DELETE", name) }

    /// Writes and removes a file, and asks for one that is missing. An outage is only logged, since
    /// the shop can sell without photos.
    ///
    /// - Throws: `SettingError` if the service rejects the write.
    func check(log: Logger) async throws {
        do {
            let written = try await call("PUT", "start-check", Data("ok".utf8))
            guard !(300..<500).contains(written.status) || [408, 429].contains(written.status)
            else {
                throw SettingError(
                    "PHOTOS_URL",
                    "names a bucket that rejects a write. Check the key, its rights and the region; "
                        + "Aliyun OSS needs the form bucket.host. \(Self.failure(written).reason)")
            }
            guard (200..<300).contains(written.status) else { throw Self.failure(written) }
            try await remove("start-check")
            if try await call("GET", "never-written").status == 403 {
                log.warning(
                    "the key in PHOTOS_URL lacks s3:GetObject or s3:ListBucket; without the second, a missing photo looks like an outage"
                )
            }
        } catch let error as Unavailable {
            log.warning("\(error)")
        }
    }

    private func send(_ method: String, _ name: String, _ body: Data? = nil) async throws -> Data? {
        let reply = try await call(method, name, body)
        if (200..<300).contains(reply.status) { return reply.body }
        if reply.status == 404, body == nil { return nil }
        throw Self.failure(reply)
    }

    private func call(_ method: String, _ name: String, _ body: Data? = nil) async throws
        -> Curl.Reply
    {
        try await curl.http(
            method, "\(scheme)://\(host)\(prefix)\(name)", body: body, type: "image/jpeg",
            headers: signedHeaders(method, path: prefix + name), timeoutMs: 15_000)
    }

    private static func failure(_ reply: Curl.Reply) -> Unavailable {
        let words = String(decoding: reply.body.prefix(200), as: UTF8.self)
        return Unavailable(part, "status \(reply.status): \(words)")
    }

    private func signedHeaders(_ method: String, path: String) -> [String] {
        let time = Date().ISO8601Format().filter { $0 != "-" && $0 != ":" }
        let payload = "UNSIGNED-PAYLOAD"
        let names = "content-type;host;x-amz-content-sha256;x-amz-date"
        let headers = ["host:\(host)", "x-amz-content-sha256:\(payload)", "x-amz-date:\(time)"]
        let request =
            [method, path, "", "content-type:image/jpeg"] + headers + ["", names, payload]
        let steps = [String(time.prefix(8)), region, "s3", "aws4_request"]
        let scope = steps.joined(separator: "/")
        let key = steps.reduce(Array("AWS4\(secret)".utf8)) { Crypto.hmacSHA256($1, key: $0) }
        let digest = Crypto.digest(request.joined(separator: "\n"))
        let signature = Crypto.hmacSHA256(
            "AWS4-HMAC-SHA256\n\(time)\n\(scope)\n\(digest)", key: key
        )
        .map { String(format: "%02x", $0) }.joined()
        return headers + [
            "Authorization: AWS4-HMAC-SHA256 Credential=\(accessKey)/\(scope), "
                + "SignedHeaders=\(names), Signature=\(signature)"
        ]
    }
}
