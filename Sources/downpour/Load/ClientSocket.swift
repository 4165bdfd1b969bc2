import COpenSSL
import Glibc
import NIOCore

/// The certificates that a load generator trusts.
package final class ClientTLS {
    fileprivate let context: OpaquePointer

    /// - Parameter authorities: a PEM file; nil trusts the system's authorities.
    package init(authorities: String?) throws {
        guard let context = SSL_CTX_new(TLS_client_method()) else {
            preconditionFailure("no memory for TLS")
        }
        self.context = context
        // OpenSSL writes with write(2), which would raise SIGPIPE on a closed connection.
        signal(SIGPIPE, SIG_IGN)
        SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nil)
        // SSL_CTX_set_mode and SSL_CTX_set_read_ahead, which are macros.
        let modes = SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER
        _ = SSL_CTX_ctrl(context, SSL_CTRL_MODE, Int(modes | SSL_MODE_RELEASE_BUFFERS), nil)
        _ = SSL_CTX_ctrl(context, SSL_CTRL_SET_READ_AHEAD, 1, nil)
        guard let authorities else {
            SSL_CTX_set_default_verify_paths(context)
            return
        }
        guard SSL_CTX_load_verify_locations(context, authorities, nil) == 1 else {
            throw LoadFailure(
                description: "\(authorities) is not a readable PEM file of certificates")
        }
    }

    deinit { SSL_CTX_free(context) }
}

/// A client's TCP connection that never blocks, with TLS or without. The connection and its
/// handshake complete during the first writes and reads.
package final class ClientSocket {
    let descriptor: Int32
    private let session: OpaquePointer?
    private var hasReceived = false

    package init(to address: SocketAddress, tls: ClientTLS?) throws {
        descriptor = try Self.dial(address)
        session = tls.flatMap { SSL_new($0.context) }
        guard let session else { return }
        SSL_set_fd(session, descriptor)
        SSL_set_connect_state(session)
        let host = Self.host(of: address)
        if X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(session), host) != 1 {
            SSL_set1_host(session, host)
        }
    }

    deinit {
        SSL_free(session)
        close(descriptor)
    }

    /// The name that the address was looked up by, or else its IP address.
    static func host(of address: SocketAddress) -> String {
        switch address {
        case .v4(let named) where !named.host.isEmpty: named.host
        case .v6(let named) where !named.host.isEmpty: named.host
        default: address.ipAddress ?? ""
        }
    }

    /// Makes closing send a reset, so that the port is free at once and not after TIME_WAIT.
    func resetOnClose() {
        var option = linger(l_onoff: 1, l_linger: 0)
        setsockopt(descriptor, SOL_SOCKET, SO_LINGER, &option, socklen_t(MemoryLayout<linger>.size))
    }

    /// - Returns: the number of bytes written; 0 if the socket takes none now.
    package func write(_ bytes: UnsafeRawBufferPointer) throws -> Int {
        if let session {
            return try outcome(SSL_write(session, bytes.baseAddress, Int32(clamping: bytes.count)))
        }
        let count = send(descriptor, bytes.baseAddress, bytes.count, Int32(MSG_NOSIGNAL))
        guard count >= 0 || errno == EAGAIN else { throw plainFailure }
        return max(0, count)
    }

    /// - Returns: the number of bytes read; 0 if there are none now.
    /// - Throws: also at the end of the input.
    package func read(into bytes: UnsafeMutableRawBufferPointer) throws -> Int {
        if let session {
            return try outcome(SSL_read(session, bytes.baseAddress, Int32(clamping: bytes.count)))
        }
        let count = recv(descriptor, bytes.baseAddress, bytes.count, 0)
        if count == 0 { throw hasReceived ? Self.closed : Self.lacksTLS }
        guard count > 0 || errno == EAGAIN else { throw plainFailure }
        guard count > 0 else { return 0 }
        // A TLS alert begins with this byte, and no reply of HTTP or RESP does.
        if !hasReceived, bytes[0] == 0x15 { throw Self.lacksTLS }
        hasReceived = true
        return count
    }

    private var plainFailure: LoadFailure {
        !hasReceived && (errno == ECONNRESET || errno == EPIPE) ? Self.lacksTLS : Self.systemFailure
    }

    /// True if a read that did not fill its buffer shows that no input is left.
    var isDrainedByShortRead: Bool { session == nil }

    private func outcome(_ status: Int32) throws -> Int {
        if status > 0 { return Int(status) }
        let failure = errno
        let reason = SSL_get_error(session, status)
        ERR_clear_error()
        if reason == SSL_ERROR_WANT_READ || reason == SSL_ERROR_WANT_WRITE { return 0 }
        let verdict = SSL_get_verify_result(session)
        guard verdict == X509_V_OK else {
            let text = String(cString: X509_verify_cert_error_string(verdict))
            throw LoadFailure(
                description: "its certificate is not trusted (\(text)); see --tls-ca")
        }
        if reason == SSL_ERROR_SSL {
            let hint = SSL_is_init_finished(session) == 1 ? "" : "; check that this port uses TLS"
            throw LoadFailure(description: "TLS failed" + hint)
        }
        errno = failure
        throw reason == SSL_ERROR_SYSCALL && failure != 0 ? Self.systemFailure : Self.closed
    }

    private static func dial(_ address: SocketAddress) throws -> Int32 {
        try address.withSockAddr { pointer, size in
            let type = SOCK_STREAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue
            let descriptor = socket(Int32(pointer.pointee.sa_family), Int32(type), 0)
            guard descriptor >= 0 else { throw systemFailure }
            guard connect(descriptor, pointer, socklen_t(size)) == 0 || errno == EINPROGRESS else {
                let failure = systemFailure
                close(descriptor)
                throw failure
            }
            // The timeout ends a connection to a machine that has gone without closing it.
            for (option, value) in [(TCP_NODELAY, 1), (TCP_USER_TIMEOUT, 5_000)] {
                var value = Int32(value)
                setsockopt(
                    descriptor, Int32(IPPROTO_TCP), option, &value,
                    socklen_t(MemoryLayout<Int32>.size))
            }
            return descriptor
        }
    }

    private static var closed: LoadFailure {
        LoadFailure(description: "the node closed the connection")
    }

    private static var lacksTLS: LoadFailure {
        LoadFailure(
            description:
                "the node closed the connection before any reply, as it does if it expects "
                + "TLS; set `tls: true` in the scenario's entrance, or give --tls for a show. "
                + "For a cluster from init --hosts, load its operator.env")
    }

    private static var systemFailure: LoadFailure {
        LoadFailure(description: String(cString: strerror(errno)))
    }
}
