import Glibc
import NIOCore
import NIOPosix

/// An accepted socket that waits for its turn before it gets a pipeline, TLS and a registration.
///
/// In a herd most dials end without a handshake. Setting up and tearing down a whole connection for
/// each of them would leave no time for the handshakes that can finish.
package struct Dial {
    private struct Dropped: Error {}

    private let channel: any Channel
    private let prepare: () throws -> Void
    private let promise: EventLoopPromise<Void>

    package init(_ channel: any Channel, prepare: @escaping () throws -> Void) {
        self.channel = channel
        self.prepare = prepare
        promise = channel.eventLoop.makePromise()
    }

    /// NIO registers the socket when this succeeds, and closes it when this fails.
    package var admission: EventLoopFuture<Void> { promise.futureResult }

    package var hasHungUp: Bool { channel.hasHungUp }

    package func admit() { promise.completeWith(Result(catching: prepare)) }

    package func drop() { promise.fail(Dropped()) }
}

extension Channel {
    /// Nil if the channel has no socket. Call it on the channel's event loop.
    package var descriptor: Int32? {
        try? pipeline.syncOperations.withUnsafeTransportIfAvailable(of: NIOBSDSocket.Handle.self) {
            $0
        }
    }

    /// True if the peer has closed its side, whether or not NIO has seen that yet.
    package var hasHungUp: Bool {
        guard let descriptor else { return false }
        let peerHasClosed = Int16(0x2000)  // POLLRDHUP
        var socket = pollfd(fd: descriptor, events: peerHasClosed, revents: 0)
        return poll(&socket, 1, 0) > 0
    }
}
