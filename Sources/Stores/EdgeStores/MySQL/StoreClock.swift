import Glibc

/// Reads the wall clock of a database server on another machine, as a witness of the node's time.
public final class StoreClock: @unchecked Sendable {
    // SAFETY: `sample` is called from one thread at a time.
    private let address: MySQLAddress
    private let remoteEndpoints: [MySQLAddress.Endpoint]
    private var connection: MySQLConnection?

    /// Nil if the store shares this machine's clock. It resolves names, and so may block.
    public init?(_ store: StoreURL) {
        guard case .mysql(let address) = store else { return nil }
        let remote = address.endpoints.filter { !Self.isLocal($0.host) }
        guard !remote.isEmpty else { return nil }
        self.address = address
        remoteEndpoints = remote
    }

    /// Blocks for one query, and connects first if need be.
    ///
    /// - Returns: the server's Unix time, and `monotonicNs` before and after the query; nil if the
    ///   server does not reply, or the one in use is on this machine.
    public func sample(
        monotonicNs: () -> UInt64
    ) -> (wallMs: Int64, sentNs: UInt64, receivedNs: UInt64)? {
        var options = MySQLOptions()
        options.needsWriting = false
        options.timeoutSeconds = 2
        if connection == nil { connection = try? MySQLConnection.open(address, options) }
        guard let open = connection, let endpoint = open.endpoint,
            remoteEndpoints.contains(endpoint)
        else { return nil }
        var wallMs: Int64 = -1
        let sentNs = monotonicNs()
        do {
            // Not `NOW()`, which is ambiguous in the hour when summer time ends.
            try open.query(
                "SELECT TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6)) DIV 1000"
            ) { wallMs = $0.integer(0) }
        } catch {
            connection = nil
            return nil
        }
        return (wallMs, sentNs, monotonicNs())
    }

    /// True if the host has an address of this machine: only those can be bound.
    static func isLocal(_ host: String) -> Bool {
        var hints = addrinfo()
        hints.ai_socktype = Int32(SOCK_DGRAM.rawValue)
        var list: UnsafeMutablePointer<addrinfo>?
        guard getaddrinfo(host, "0", &hints, &list) == 0 else { return false }
        defer { freeaddrinfo(list) }
        var entry = list
        while let item = entry?.pointee {
            entry = item.ai_next
            let descriptor = socket(item.ai_family, item.ai_socktype, 0)
            guard descriptor >= 0 else { continue }
            defer { close(descriptor) }
            if bind(descriptor, item.ai_addr, item.ai_addrlen) == 0 { return true }
        }
        return false
    }
}
