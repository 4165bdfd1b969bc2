import ArgumentParser
import CLIShared
import CapacitySimulator
import HTTPCalls
import NIOCore

/// A node cannot be reached, or does not admit the load generator.
package struct LoadFailure: Error, CustomStringConvertible {
    package var description: String
    /// True if the node rejected the credentials, or their lack.
    var isRefusal: Bool

    package init(description: String, isRefusal: Bool = false) {
        (self.description, self.isRefusal) = (description, isRefusal)
    }
}

/// Where a cluster's nodes listen, and how to be admitted there.
package struct LoadTarget {
    /// A RESP user.
    struct Login {
        let name: String
        let password: String
    }

    package var resp: [SocketAddress]
    /// Empty if the scenario has neither HTTP nor WebSockets.
    package var http: [SocketAddress]
    var tls: ClientTLS?
    /// Takes the place of `tls` for RESP.
    private var clusterTLS: ClientTLS?
    var login: Login?

    package init(resp: [SocketAddress], http: [SocketAddress] = [], tls: ClientTLS? = nil) {
        (self.resp, self.http, self.tls) = (resp, http, tls)
    }

    func tls(for via: Entrance.Via) -> ClientTLS? { via == .resp ? clusterTLS ?? tls : tls }

    /// Turns on TLS for RESP if the environment names the cluster's authority.
    mutating func trustClusterAuthority() throws {
        clusterTLS = try HTTPCall.clusterAuthority.map { try ClientTLS(authorities: $0) }
    }

    /// Reads `HOST:PORT,…` and looks the hosts up.
    package static func addresses(_ text: String, flag: String = "--resp") throws -> [SocketAddress]
    {
        try text.split(separator: ",", omittingEmptySubsequences: false).map { address in
            guard let colon = address.lastIndex(of: ":"), colon > address.startIndex,
                let port = UInt16(address[address.index(after: colon)...])
            else { throw ValidationError("\(flag) HOST:PORT,…") }
            let host = address[..<colon].drop { $0 == "[" }.prefix { $0 != "]" }
            do {
                return try SocketAddress.makeAddressResolvingHost(String(host), port: Int(port))
            } catch {
                throw LoadFailure(description: "cannot resolve the host \(host)")
            }
        }
    }

    /// Writes what a new RESP connection sends first.
    ///
    /// - Parameter isShared: true if the connection is to prove that it works before it is used.
    /// - Returns: the number of replies to expect.
    func greetRESP(isShared: Bool, to output: inout ByteBuffer) -> Int {
        if let login {
            output.writeString("*3\r\n$4\r\nAUTH\r\n")
            for part in [login.name, login.password] {
                output.writeString("$\(part.utf8.count)\r\n\(part)\r\n")
            }
        } else if isShared {
            output.writeStaticString("PING\r\n")
        }
        return login != nil || isShared ? 1 : 0
    }
}
