import ArgumentParser
import NIOCore
import NodeRuntime

/// The address that `demo --serve` listens on. The nodes' HTTP listeners use the same host.
package struct DemoAddress: ExpressibleByArgument, Sendable {
    package var host = "127.0.0.1"
    package var port = 7_680

    package init() {}

    /// Reads `HOST:PORT`; an IPv6 host is written in brackets.
    package init?(argument: String) {
        guard let colon = argument.lastIndex(of: ":"),
            let port = UInt16(argument[argument.index(after: colon)...])
        else { return nil }
        var host = argument[..<colon]
        if host.hasPrefix("["), host.hasSuffix("]") { host = host.dropFirst().dropLast() }
        guard !host.isEmpty else { return nil }
        (self.host, self.port) = (String(host), Int(port))
    }

    package static func isWildcard(_ host: String) -> Bool { host == "0.0.0.0" || host == "::" }

    /// Returns the address at which this machine reaches a listener that is bound to `host`.
    package static func local(_ host: String) -> String {
        isWildcard(host) ? (host == "::" ? "::1" : "127.0.0.1") : host
    }

    package static func authority(_ host: String, _ port: Int) -> String {
        (host.contains(":") ? "[\(host)]" : host) + ":\(port)"
    }

    /// The page's URLs. A wildcard host adds one for each IPv4 address that a phone may reach.
    package var urls: [String] {
        var hosts = [Self.local(host)]
        if Self.isWildcard(host) {
            for device in (try? System.enumerateDevices()) ?? [] {
                guard case .v4? = device.address, let address = device.address?.ipAddress,
                    !NodeOptions.isLoopback(address)
                else { continue }
                hosts.append(address)
            }
        }
        return hosts.map { "http://\(Self.authority($0, port))/" }
    }

    /// The value of `DOWNPOUR_CORS_ORIGINS` that admits the page.
    ///
    /// Beyond loopback the page may be opened under any name of this machine. Admitting every
    /// origin is safe because viewers sign in with a token, not with a cookie.
    package var origins: String {
        guard NodeOptions.isLoopback(host) else { return "*" }
        return [host, "localhost"].map { name in
            // Browsers leave the default port out of an origin.
            "http://" + Self.authority(name, port).dropLast(port == 80 ? 3 : 0)
        }.joined(separator: ",")
    }
}
