public import EdgeReconciler

/// Where a Redis is, and who asks: `redis://user:password@host:port/db?name=value…`, `rediss://` for
/// TLS.
///
/// Parameters: `ca=FILE` (PEM; the system's authorities otherwise), `servername=NAME` (what the
/// certificate must be of; the host otherwise), `cert=FILE` and `key=FILE` (PEM; the client's
/// certificate, and its key unless that is in the same file), `connect-timeout=MS` (2000),
/// `timeout=MS` (5000; of one read or write).
public struct RedisAddress: Hashable, Sendable {
    public var host = "127.0.0.1"
    public var port: UInt16 = 6379
    public var user: String?
    public var password: String?
    public var database = 0
    public var isTLS = false
    public var caFile: String?
    public var certificateFile: String?
    public var keyFile: String?
    public var serverName: String?
    public var connectTimeoutMs = 2_000
    public var timeoutMs = 5_000

    /// Reads a URL. User, password and values may be percent-encoded.
    ///
    /// - Throws: `RedisError.badURL`, which never repeats what may hold the password.
    public init(_ text: String) throws(RedisError) {
        do throws(Problem) {
            try read(text)
        } catch {
            throw .badURL("invalid Redis URL: \(error.text)")
        }
    }

    private typealias Problem = ServerURL.Problem

    private mutating func read(_ text: String) throws(Problem) {
        guard let mark = text.firstRange(of: "://"),
            ["redis", "rediss"].contains(text[..<mark.lowerBound].lowercased())
        else {
            throw Problem(
                "it must have the form redis://USER:PASSWORD@HOST:PORT/DB, or rediss://… for TLS")
        }
        isTLS = text[..<mark.lowerBound].lowercased() == "rediss"
        let url = ServerURL(text[mark.upperBound...]) { (try? Self.place($0)) != nil }
        let place = try Self.place(url.place)
        host = place.host
        port = place.port ?? port
        database = place.database
        try readParameters(url)
        if let account = url.account { try readAccount(account) }
        guard isTLS || [caFile, certificateFile, keyFile, serverName].allSatisfy({ $0 == nil })
        else { throw Problem("ca, cert, key and servername need TLS; write rediss://") }
        guard keyFile == nil || certificateFile != nil else {
            throw Problem("key needs the certificate that belongs to it; add cert=FILE")
        }
    }

    private static func place(
        _ text: Substring
    ) throws(Problem) -> (host: String, port: UInt16?, database: Int) {
        let server = text.prefix { $0 != "/" }
        guard !server.contains(",") else {
            throw Problem("it names several hosts; name one that always leads to the primary")
        }
        let endpoint = try ServerURL.endpoint(server)
        let digits = text[server.endIndex...].dropFirst()
        guard let database = digits.isEmpty ? 0 : UInt16(digits) else {
            throw Problem("the database after the / must be a number from 0 to 65535")
        }
        return (endpoint.host, endpoint.port, Int(database))
    }

    private mutating func readAccount(_ account: Substring) throws(Problem) {
        guard let colon = account.firstIndex(of: ":") else {
            throw Problem("write USER:PASSWORD@ before the host, or :PASSWORD@ without a user")
        }
        let name = try ServerURL.decode(account[..<colon], "the user")
        let secret = try ServerURL.decode(account[colon...].dropFirst(), "the password")
        guard !secret.isEmpty else { throw Problem("the password before the @ is empty") }
        user = name.isEmpty ? nil : name
        password = secret
    }

    /// The names with `ssl_` are redis-py's, so that a consumer and the nodes can share one URL.
    private mutating func readParameters(_ url: ServerURL) throws(Problem) {
        for (name, written) in url.parameters {
            let value = try ServerURL.decode(written, "a parameter")
            switch (name, value.isEmpty) {
            case ("ca", false), ("ssl_ca_certs", false): caFile = value
            case ("cert", false), ("ssl_certfile", false): certificateFile = value
            case ("key", false), ("ssl_keyfile", false): keyFile = value
            case ("servername", false): serverName = value
            case ("connect-timeout", _): connectTimeoutMs = try Self.milliseconds(value, name)
            case ("timeout", _): timeoutMs = try Self.milliseconds(value, name)
            default:
                throw Problem(
                    "the supported parameters are ca=FILE, cert=FILE, key=FILE, servername=NAME, "
                        + "connect-timeout=MS and timeout=MS"
                        + (url.query.contains("@") ? "; \(ServerURL.escapes)" : ""))
            }
        }
    }

    private static func milliseconds(_ text: String, _ name: String) throws(Problem) -> Int {
        guard let value = Int(text), (1...600_000).contains(value) else {
            throw Problem("\(name) must be a number of milliseconds from 1 to 600000")
        }
        return value
    }
}

/// Without the password, in logs and wherever else it is printed.
extension RedisAddress: CustomStringConvertible, CustomDebugStringConvertible, CustomReflectable {
    public var description: String {
        let who = password == nil ? "" : "\(user ?? "")@"
        let place = host.contains(":") ? "[\(host)]" : host
        return "\(isTLS ? "rediss" : "redis")://\(who)\(place):\(port)/\(database)"
    }

    public var debugDescription: String { description }

    public var customMirror: Swift.Mirror { Swift.Mirror(self, children: ["url": description]) }
}
