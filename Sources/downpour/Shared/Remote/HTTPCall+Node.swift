import Foundation
import HTTPCalls

extension HTTPCall {
    /// The file of the authority that has issued the nodes' certificates, if they have any.
    package static let clusterAuthority = ProcessInfo.processInfo
        .environment["DOWNPOUR_CLUSTER_CA"].flatMap { $0.isEmpty ? nil : $0 }

    /// A GET of a node's admin API. It uses no proxy, which could read the admin token.
    package static func toNode(_ url: String, timeoutMs: Int) -> HTTPCall {
        var call = HTTPCall("GET", url, timeoutMs: timeoutMs)
        call.usesProxy = false
        call.authorities = clusterAuthority
        return call
    }
}
