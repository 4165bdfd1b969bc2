import Glibc

/// Finds a mistyped host before a node is installed on it.
enum HostProbe {
    struct Problem {
        let text: String
        var isInUse = false
    }

    private static let timeoutSeconds = 3

    /// Connects to a port that the node will use. A machine that is there and runs no node rejects that.
    ///
    /// - Returns: nil if the machine does so.
    static func problem(of host: String, port: UInt16) -> Problem? {
        var hints = addrinfo()
        hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
        var list: UnsafeMutablePointer<addrinfo>?
        let status = getaddrinfo(host, "\(port)", &hints, &list)
        // SAFETY: the list is read only after a success, and is freed after its last use.
        guard status == 0, let address = list?.pointee else {
            return Problem(text: "cannot resolve \(host): \(String(cString: gai_strerror(status)))")
        }
        defer { freeaddrinfo(list) }
        let descriptor = socket(address.ai_family, address.ai_socktype, 0)
        guard descriptor >= 0 else {
            return Problem(text: "cannot reach \(host): \(String(cString: strerror(errno)))")
        }
        defer { close(descriptor) }
        var timeout = timeval(tv_sec: timeoutSeconds, tv_usec: 0)
        setsockopt(
            descriptor, SOL_SOCKET, SO_SNDTIMEO, &timeout, socklen_t(MemoryLayout<timeval>.size))
        let code = connect(descriptor, address.ai_addr, address.ai_addrlen) == 0 ? 0 : errno
        switch code {
        case ECONNREFUSED: return nil
        case 0:
            return Problem(
                text: "port \(port) of \(host) is in use, perhaps by another cluster's node",
                isInUse: true)
        case EINPROGRESS:
            return Problem(
                text: "cannot reach \(host): no reply from port \(port) in \(timeoutSeconds) s")
        default: return Problem(text: "cannot reach \(host): \(String(cString: strerror(code)))")
        }
    }
}
