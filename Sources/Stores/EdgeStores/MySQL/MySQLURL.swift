/// The text of a `mysql:` URL, taken apart and decoded.
///
/// JDBC URLs are read too. Their account and TLS parameters are translated, and parameters that only
/// configure the Java driver are ignored.
struct MySQLURL {
    typealias Problem = ServerURL.Problem

    private(set) var user = ""
    private(set) var password = ""
    let endpoints: [MySQLAddress.Endpoint]
    let database: String
    /// By lowercase name, with aliases resolved.
    private(set) var parameters: [String: String] = [:]
    /// MariaDB's Java driver verifies certificates unless it is told not to, also on loopback.
    private let verifiesByDefault: Bool

    static let form = "mysql://USER:PASSWORD@HOST:PORT/DATABASE"

    private static let schemes: Set<String> = [
        "mysql", "mariadb", "jdbc:mysql", "jdbc:mariadb", "jdbc:mysql:aurora",
        "jdbc:mysql:replication", "jdbc:mariadb:aurora", "jdbc:mariadb:replication",
        "jdbc:mariadb:sequential", "jdbc:mariadb:failover",
    ]
    private static let names: Set<String> = [
        "tls", "ca", "cert", "key", "socket", "timeout", "writers", "pipeline", "user", "password",
        "sslmode",
        "usessl", "requiressl", "verifyservercertificate", "trustservercertificate",
    ]
    private static let aliases = [
        "ssl-mode": "sslmode", "ssl-ca": "ca", "ssl-cert": "cert", "ssl-key": "key",
        "serversslcert": "ca", "localsocket": "socket",
    ]
    /// Settings of other drivers. Downpour sets up its own sessions, so they mean nothing here.
    /// Unknown names are rejected: a misspelt `tls` must not turn verification off.
    private static let ignored = Set(
        """
        allowloadlocalinfile allowloadlocalinfileinpath allowlocalinfile allowmultiqueries \
        allowpublickeyretrieval allowurlinlocalinfile alwayssendsetisolation autodeserialize \
        autoreconnect autoreconnectforpools cachecallablestmts cacheprepstmts \
        cacheresultsetmetadata cacheserverconfiguration characterencoding charactersetresults \
        charset collation connectionattributes connectioncollation connectiontimezone \
        connecttimeout createdatabaseifnotexist databaseterm defaultfetchsize elidesetautocommits \
        failoverreadonly forceconnectiontimezonetosession initialtimeout interactiveclient \
        jdbccomplianttruncation loc logger logslowqueries maintaintimestats maxallowedpacket \
        maxreconnects nullcatalogmeanscurrent nulldatabasemeanscurrent parsetime \
        permitmysqlscheme prepstmtcachesize prepstmtcachesqllimit preserveinstants profilesql \
        rewritebatchedstatements sendfractionalseconds servertimezone sessionvariables \
        sockettimeout tcpkeepalive tcpnodelay timezone tinyint1isbit transformedbitisboolean \
        useaffectedrows usebulkstmts usecompression usecursorfetch useinformationschema \
        usejdbccomplianttimezoneshift uselegacydatetimecode uselocalsessionstate \
        uselocaltransactionstate useoldaliasmetadatabehavior useserverprepstmts usetimezone \
        useunicode yearisdatetype zerodatetimebehavior
        """.split(separator: " ").map(String.init))

    init(_ text: String) throws(Problem) {
        guard let mark = text.firstRange(of: "://"),
            Self.schemes.contains(text[..<mark.lowerBound].lowercased())
        else { throw Problem("it must have the form \(Self.form)") }
        verifiesByDefault = text.lowercased().hasPrefix("jdbc:mariadb")
        let url = ServerURL(text[mark.upperBound...]) { (try? Self.place($0)) != nil }
        let place = try Self.place(url.place)
        endpoints = place.endpoints
        database = place.database
        try readParameters(url)
        try readAccount(url.account)
    }

    private static func place(
        _ text: Substring
    ) throws(Problem) -> (endpoints: [MySQLAddress.Endpoint], database: String) {
        let hosts = text.prefix { $0 != "/" }
        let name = text[hosts.endIndex...].dropFirst()
        let database = try ServerURL.decode(name, "the database name")
        guard (1...64).contains(database.count), !database.contains("/"), !name.contains("#") else {
            throw Problem("it must name one database, as in \(form)")
        }
        var endpoints: [MySQLAddress.Endpoint] = []
        for host in hosts.split(separator: ",", omittingEmptySubsequences: hosts.isEmpty) {
            let found = try ServerURL.endpoint(host)
            endpoints.append(.init(host: found.host, port: found.port ?? MySQLAddress.defaultPort))
        }
        guard endpoints.count <= 16 else {
            throw Problem("it names \(endpoints.count) hosts; the limit is 16")
        }
        return (endpoints, database)
    }

    private mutating func readParameters(_ url: ServerURL) throws(Problem) {
        for (written, value) in url.parameters {
            let name = Self.aliases[written.lowercased()] ?? written.lowercased()
            if Self.ignored.contains(name) { continue }
            guard Self.names.contains(name) else {
                let mayBeSecret = url.query.contains("@") || parameters["password"] != nil
                throw Problem(
                    (mayBeSecret ? "a parameter" : "the parameter '\(written)'")
                        + " is not supported; remove it, or use tls, ca, cert, key, socket, "
                        + "pipeline, timeout or writers"
                        + (mayBeSecret ? "; \(ServerURL.escapes)" : ""))
            }
            guard !value.isEmpty || name == "password" else {
                throw Problem("the parameter '\(written)' has no value")
            }
            let decoded = try ServerURL.decode(value, "the parameter '\(written)'")
            guard parameters.updateValue(decoded, forKey: name) == nil else {
                throw Problem("the parameter '\(written)' is given twice")
            }
        }
    }

    private mutating func readAccount(_ account: Substring?) throws(Problem) {
        let account = account ?? ""
        let name = account.prefix { $0 != ":" }
        let secret = account[name.endIndex...].dropFirst()
        guard name.isEmpty || parameters["user"] == nil,
            secret.isEmpty || parameters["password"] == nil
        else { throw Problem("the user or password is given both before the @ and as a parameter") }
        let decodedName = try ServerURL.decode(name, "the user")
        let decodedSecret = try ServerURL.decode(secret, "the password")
        user = parameters["user"] ?? decodedName
        password = parameters["password"] ?? decodedSecret
        guard !user.isEmpty else {
            throw Problem(
                "the user is missing; write USER:PASSWORD@ before the host, or add the "
                    + "parameters user and password")
        }
    }

    /// - Parameter isNear: true if the server is on loopback or a socket.
    func security(isNear: Bool) throws(Problem) -> MySQLAddress.Security {
        let allowed = try jdbcSecurities()
        if let word = parameters["tls"] {
            guard let asked = MySQLAddress.Security(rawValue: word) else {
                throw Problem("tls must be off, required, verify-ca or verify")
            }
            guard allowed.contains(asked) else {
                throw Problem("tls=\(word) contradicts sslMode or useSSL; remove one of them")
            }
            return asked
        }
        if !isNear || parameters["ca"] != nil { return allowed[allowed.count - 1] }
        return allowed.first { $0 != .off || parameters["cert"] == nil } ?? .off
    }

    /// The protections that the JDBC parameters allow, weakest first. Never empty.
    private func jdbcSecurities() throws(Problem) -> [MySQLAddress.Security] {
        if let mode = parameters["sslmode"] {
            switch mode.lowercased() {
            case "disabled", "disable": return [.off]
            case "preferred": return MySQLAddress.Security.allCases
            case "required": return [.required, .verifyAuthority, .verify]
            case "trust": return [.required]
            case "verify_ca", "verify-ca":
                // The system's authorities would vouch for anyone's server.
                let hasOwn = parameters["ca"] != nil && parameters["tls"] != "verify"
                return hasOwn ? [.verifyAuthority] : [.verify]
            case "verify_identity", "verify-full": return [.verify]
            default:
                throw Problem(
                    "sslMode must be DISABLED, PREFERRED, REQUIRED, VERIFY_CA or VERIFY_IDENTITY")
            }
        }
        let (uses, requires) = (try flag("useSSL"), try flag("requireSSL"))
        let verifies = try flag("verifyServerCertificate")
        let trusts = try flag("trustServerCertificate")
        if uses == false { return [.off] }
        if verifies == true { return [.verify] }
        guard uses == true || requires == true else { return MySQLAddress.Security.allCases }
        if trusts == true || verifies == false { return [.required] }
        return verifiesByDefault ? [.verify] : [.required, .verifyAuthority, .verify]
    }

    private func flag(_ name: String) throws(Problem) -> Bool? {
        guard let word = parameters[name.lowercased()] else { return nil }
        switch word.lowercased() {
        case "true", "yes", "1": return true
        case "false", "no", "0": return false
        default: throw Problem("\(name) must be true or false")
        }
    }

    /// The value of a numeric parameter; nil if it is not given.
    func number(_ name: String, in range: ClosedRange<Int>, _ unit: String) throws(Problem) -> Int?
    {
        guard let text = parameters[name] else { return nil }
        guard let value = Int(text), range.contains(value) else {
            throw Problem(
                "\(name) must be a number of \(unit) from \(range.lowerBound) to \(range.upperBound)"
            )
        }
        return value
    }
}
