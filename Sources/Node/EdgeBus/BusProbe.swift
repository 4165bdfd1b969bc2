import EdgeTypes
import EdgeWire
import NIOCore
import NIOPosix

/// Finds out which node listens at an address.
///
/// It reads the listener's hello and sends none, so that node learns nothing, and changes nothing.
package final class BusProbe: BusOwner {
    private let heard: EventLoopPromise<BusHello?>

    private init(_ heard: EventLoopPromise<BusHello?>) { self.heard = heard }

    /// Nil if no node with one of these keys replies within the limits of a handshake.
    package static func hello(host: String, port: Int, keys: ClusterKeys) async throws -> BusHello?
    {
        let unsent = BusHello(name: Text64("probe"), boot: 1, cluster: Text64("probe"), shards: 1)
        let node = BusNode(unsent, keys: keys, limits: BusConnectionLimits(), isProbe: true)
        let eventLoop = MultiThreadedEventLoopGroup.singleton.next()
        let probe = BusProbe(eventLoop.makePromise())
        let link = BusLink(
            on: eventLoop, to: host, port: port, node: node, owner: probe, jitterSeed: 1,
            purpose: .beacons)
        eventLoop.execute { link.start() }
        let hello = try await probe.heard.futureResult.get()
        try await eventLoop.submit { link.close() }.get()
        return hello
    }

    package func linkFailed(_ connection: BusConnection, _ end: BusEnd) {
        heard.succeed(connection.peer)
    }

    // The link never comes up.
    package func linkUp(_ connection: BusConnection) {}
    package func linkDown(_ connection: BusConnection, _ end: BusEnd) {}
    package func received(
        _ message: BusMessage, _ attached: UnsafeRawBufferPointer, on connection: BusConnection
    ) {}
    package func receivedAll(on connection: BusConnection) {}
    package var isOverloaded: Bool { false }
}
