extension AdminClient {
    /// For a caller that knows whether this node has TLS, whatever the other nodes have.
    package init(address: String, hasTLS: Bool) {
        base = (hasTLS ? "https://" : "http://") + address
    }
}
