import Foundation

extension AdminClient {
    /// The default of `--admin`. A command in a node's container has the node's variables, which
    /// tell whether it has TLS.
    package static let localURL: String = {
        let certificate = ProcessInfo.processInfo.environment["DOWNPOUR_CLUSTER_CERT"] ?? ""
        return (certificate.isEmpty ? "http" : "https") + "://127.0.0.1:7603"
    }()

    /// For a caller that knows whether this node has TLS, whatever the other nodes have.
    package init(address: String, hasTLS: Bool) {
        base = (hasTLS ? "https://" : "http://") + address
    }
}
