import EdgeReconciler
import EdgeTypes

extension MySQLAddress {
    /// True if a connection fails once the server's certificate has ended.
    package var isVerified: Bool { security.verifies }

    /// Signs in to one of the servers, to see the certificate that new connections get. Blocks.
    ///
    /// - Returns: when it ends; nil if the client library does not show that.
    package func certificateEndMs(at endpoint: Endpoint) throws(StoreError) -> UnixMs? {
        precondition(isVerified)
        var options = MySQLOptions()
        options.timeoutSeconds = min(timeoutSeconds, 5)
        (options.needsWriting, options.allowsBulk) = (false, false)
        (options.choosesHost, options.followsAddress) = (false, false)
        let connection = try MySQLConnection.signIn(self, endpoint, options)
        return connection.certificateEndSeconds.map { $0 * 1_000 }
    }
}
