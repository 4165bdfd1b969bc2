import NIOCore
import NIOPosix

/// Puts the address of a name that failed last behind its others. SwiftNIO passes over an address
/// that accepts no connection, but not over one that accepts it and then fails.
struct AvoidingResolver: Resolver, Sendable {
    let base: any Resolver & Sendable
    let avoided: SocketAddress?

    func initiateAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
        base.initiateAQuery(host: host, port: port).map(ordered)
    }

    func initiateAAAAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
        base.initiateAAAAQuery(host: host, port: port).map(ordered)
    }

    func cancelQueries() { base.cancelQueries() }

    func ordered(_ addresses: [SocketAddress]) -> [SocketAddress] {
        addresses.filter { $0 != avoided } + addresses.filter { $0 == avoided }
    }
}
