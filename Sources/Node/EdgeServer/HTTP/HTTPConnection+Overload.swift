import Admission
import EdgeTypes
import NIOCore
import NodeBasics

/// Which lane an HTTP request waits in, and its rejection when the node is overloaded.
extension HTTPConnection {
    /// Looks only at how the target begins. A request that hides its kind waits with the phones.
    func lane(ofTarget target: UnsafeRawBufferPointer) -> Lane {
        func begins(with text: StaticString) -> Bool {
            text.withUTF8Buffer { target.starts(with: $0) }
        }
        if begins(with: "/v1/ws") || begins(with: "/connection/websocket") {
            return isEncrypted ? .joins : .handshakes
        }
        let isUrgent =
            begins(with: "/v1/payments/") || begins(with: "/healthz") || begins(with: "/readyz")
            || begins(with: "/servingz")
        return isUrgent ? .callbacks : .phones
    }

    /// - Parameter input: begins with a request line.
    func lane(ofRequest input: ByteBuffer) -> Lane {
        input.withUnsafeReadableBytes { bytes in
            guard let space = bytes.prefix(8).firstIndex(of: 0x20) else { return .phones }
            return lane(ofTarget: UnsafeRawBufferPointer(rebasing: bytes[(space + 1)...]))
        }
    }

    /// Rejects the current request if it cannot be served now. Nothing of it has been verified yet, so
    /// the reply says nothing of its outcome.
    ///
    /// - Returns: true if it was rejected.
    @inline(__always)
    func shed(_ route: HTTPRoute) -> Bool {
        let waitMs: Int64? =
            switch route {
            // A balancer that took an overloaded node for dead would overload the next one.
            case .health, .ready, .serving: nil
            case .webSocket, .payment, .paymentPage: shedIfOverdue()
            // No honest client pipelines a grab behind a health check.
            default:
                wouldOvertakePhones ? loop.turns.shed(.phonePipelines, .queueFull) : shedIfOverdue()
            }
        guard let waitMs else { return false }
        refuse(
            .init(
                .unavailable, "try-again", TurnQueue.overloadText(waitMs: waitMs),
                retryAfterSeconds: (waitMs + 999) / 1_000))
        return true
    }

    /// Rejects the current request if its route is beyond its declared rate on this loop.
    ///
    /// - Returns: true if it was rejected.
    @inline(never)
    func shed(_ route: HTTPRoute, of user: UserID, beyond perSecond: Int) -> Bool {
        let key = RouteLimits.Key.route(CommandLabel(route: route))
        if loop.routeLimits.admit(key, of: user, perSecond: perSecond, nowMs: loop.nowMs) {
            return false
        }
        loop.statistics.shedReads &+= 1
        // Different times, so that the crowd does not come back at once.
        let seconds = Int64.random(in: 1...3)
        let detail =
            "this route takes \(perSecond) requests a second on each event loop, and fewer "
            + "from one user; try again in \(seconds) s"
        refuse(.init(.unavailable, "try-again", detail, retryAfterSeconds: seconds))
        return true
    }
}
