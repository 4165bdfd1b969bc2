/// A connection to another machine goes without TLS only if its settings say so.
package enum ClearText {
    package struct Problem: Error, CustomStringConvertible {
        package let description: String
    }

    /// The URL to call for one that an operator has set: an `http://` URL loses its `tls=off`, and
    /// any other text is returned as it is.
    ///
    /// - Throws: if an `http://` URL without that parameter leads to another machine.
    package static func checked(_ url: String) throws(Problem) -> String {
        guard url.lowercased().hasPrefix("http://") else { return url }
        let parts = url.split(separator: "?", maxSplits: 1)
        let query = parts.dropFirst().flatMap { $0.split(separator: "&") }
        let rest = query.filter { $0 != "tls=off" }
        if rest.count < query.count {
            return String(parts[0]) + (rest.isEmpty ? "" : "?" + rest.joined(separator: "&"))
        }
        if Proxies.isLoopback(url) { return url }
        let plain = query.isEmpty ? "add ?tls=off" : "add &tls=off"
        throw Problem(description: advice(secure: "write https://", plain: plain))
    }

    /// Nil if all hosts are this machine. The text names none, since a mistyped URL may have its
    /// password in that place.
    ///
    /// - Parameters:
    ///   - hosts: names or addresses without ports. An IPv6 address may have its brackets.
    ///   - secure: how to turn TLS on, such as "write https://".
    ///   - plain: how to do without it.
    package static func problem(
        _ hosts: [some StringProtocol], secure: String, plain: String = "add ?tls=off"
    ) -> String? {
        let names = hosts.map { $0.lowercased().filter { !"[]".contains($0) } }
        guard !names.allSatisfy(Proxies.isLoopback(host:)) else { return nil }
        return advice(secure: secure, plain: plain)
    }

    private static func advice(secure: String, plain: String) -> String {
        "would send passwords and data to another machine in clear; \(secure), or on a "
            + "network that you trust, \(plain)"
    }

    /// The host of `HOST`, `HOST:PORT` or `[ADDRESS]:PORT`.
    package static func host(of place: Substring) -> Substring {
        place.first == "[" ? place.prefix { $0 != "]" } : place.prefix { $0 != ":" }
    }
}
