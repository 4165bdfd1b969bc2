public import EdgeReconciler

/// Where a MySQL or MariaDB database is and who asks it:
/// `mysql://user:password@host:port/database?tls=verify&ca=FILE`.
///
/// Neither its description nor any error holds the password.
public struct MySQLAddress: Hashable, Sendable {
    /// How the connection is protected.
    public enum Security: String, Hashable, Sendable, CaseIterable {
        /// Not at all. The default on loopback and on a socket.
        case off
        /// TLS, with any certificate.
        case required
        /// TLS, with a certificate for any name from the authority in `authorityFile`.
        case verifyAuthority = "verify-ca"
        /// TLS, with a certificate for that name from a known authority. The default elsewhere.
        case verify

        var verifies: Bool { self == .verify || self == .verifyAuthority }
    }

    public struct Endpoint: Hashable, Sendable {
        public var host: String
        public var port: UInt16

        public init(host: String, port: UInt16) {
            self.host = host
            self.port = port
        }
    }

    public var user: String
    public var password: MySQLPassword
    /// Tried in this order; empty where there is a socket.
    public var endpoints: [Endpoint]
    /// The path of a Unix domain socket.
    public var socket: String?
    public var database: String
    public var security: Security
    /// A file of certificates to trust; nil: the system's.
    public var authorityFile: String?
    /// The client's certificate and its private key, PEM files; nil: the client shows none.
    public var certificateFile: String?
    public var keyFile: String?
    /// Longest wait for the server's next bytes, seconds.
    public var timeoutSeconds: Int
    /// Connections through which a node writes a large batch at once.
    public var writers: Int
    /// False: a packet has one statement, for proxies that mishandle several.
    public var pipelines: Bool

    public static let schemes = ["mysql", "mariadb"]
    static let defaultPort: UInt16 = 3306
    static let defaultTimeoutSeconds = 30
    static let defaultWriters = 4

    /// - Throws: `StoreError.badURL`, which repeats nothing but names of parameters.
    public init(_ text: String) throws(StoreError) {
        do throws(ServerURL.Problem) {
            self = try MySQLAddress(parts: MySQLURL(text))
        } catch {
            throw .badURL("invalid MySQL URL: \(error.text)")
        }
    }

    private init(parts: MySQLURL) throws(ServerURL.Problem) {
        let parameters = parts.parameters
        user = parts.user
        password = MySQLPassword(parts.password)
        database = parts.database
        socket = parameters["socket"]
        endpoints = parameters["socket"] == nil ? parts.endpoints : []
        authorityFile = parameters["ca"]
        certificateFile = parameters["cert"]
        keyFile = parameters["key"] ?? parameters["cert"]
        timeoutSeconds =
            try parts.number("timeout", in: 1...3_600, "seconds") ?? Self.defaultTimeoutSeconds
        writers = try parts.number("writers", in: 1...16, "connections") ?? Self.defaultWriters
        let pipeline = parameters["pipeline"] ?? "on"
        guard pipeline == "on" || pipeline == "off" else {
            throw ServerURL.Problem("pipeline must be on or off")
        }
        pipelines = pipeline == "on"
        security = .off
        let isNear = endpoints.allSatisfy { Self.loopback.contains($0.host) }
        security = try parts.security(isNear: isNear)
        guard socket != nil || !endpoints.isEmpty else {
            throw ServerURL.Problem("the host is missing; name one, or add ?socket=PATH")
        }
        guard security.verifies || authorityFile == nil else {
            throw ServerURL.Problem("ca is only used to verify; remove ca, or set tls=verify")
        }
        guard security != .verifyAuthority || authorityFile != nil else {
            throw ServerURL.Problem("tls=verify-ca needs the server's own authority; add ca=FILE")
        }
        guard keyFile == nil || certificateFile != nil else {
            throw ServerURL.Problem("key needs the certificate that belongs to it; add cert=FILE")
        }
        guard security != .off || certificateFile == nil else {
            throw ServerURL.Problem("cert is only used with TLS; remove cert, or turn TLS on")
        }
    }

    private static let loopback: Set = ["localhost", "127.0.0.1", "::1"]

    /// Whether a store's URL is one of these.
    public static func isMeant(by text: String) -> Bool {
        let text = text.lowercased()
        return schemes.contains { text.hasPrefix("\($0):") || text.hasPrefix("jdbc:\($0):") }
    }
}

extension MySQLAddress: CustomStringConvertible, CustomDebugStringConvertible {
    public var description: String {
        let place = socket ?? endpoints.map(\.description).joined(separator: ",")
        return "mysql://\(place)/\(database)"
    }

    public var debugDescription: String { description }
}

extension MySQLAddress.Endpoint: CustomStringConvertible {
    public var description: String {
        host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
    }
}

/// A password, which no description shows.
public struct MySQLPassword: Hashable, Sendable, CustomStringConvertible,
    CustomDebugStringConvertible, CustomReflectable
{
    let text: String

    public init(_ text: String) { self.text = text }

    public var description: String { text.isEmpty ? "no password" : "a password" }
    public var debugDescription: String { description }
    public var customMirror: Mirror { Mirror(self, children: []) }
}
