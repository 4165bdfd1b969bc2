import EdgeBus
import EdgeServer
import EdgeTypes
import EdgeWire
import NIOCore
import NIOPosix

/// Another process bears a node's name. It may be about to end.
public struct NameTaken: Error, CustomStringConvertible {
    var name: String
    var place: String

    public var description: String {
        "another process is already running as node \(name): it answers at \(place). Stop it first, or give this node a "
            + "name of its own"
    }
}

/// One name, one process: before a node takes part in anything, it asks whoever answers where its name
/// is said to live. Two processes under one name would grant the same units.
///
/// What this cannot see, because the other one cannot be reached now, gossip finds out later.
enum NameCheck {
    /// Takes `BusConnectionLimits.connectMs` where nobody answers, and no time where the machine says so.
    ///
    /// - Throws: `NameTaken`.
    static func run(_ options: NodeOptions, at place: ClusterNode) async throws {
        guard let plan = options.cluster, let keys = options.clusterKeys, place.bus > 0 else {
            return
        }
        let hello = BusHello(
            name: Text64(place.name), boot: .random(in: 1 ... .max), cluster: Text64(plan.name),
            shards: UInt32(options.shards), owners: plan.ownersKey)
        let eventLoop = MultiThreadedEventLoopGroup.singleton.next()
        let end = eventLoop.makePromise(of: BusEnd?.self)
        let owner = NameCaller(end)
        let link = BusLink(
            on: eventLoop, to: place.host, port: place.bus, node: BusNode(hello, keys: keys),
            owner: owner, jitterSeed: hello.boot, purpose: .beacons)
        eventLoop.execute { link.start() }
        let told = try await end.futureResult.get()
        try await eventLoop.submit { link.close() }.get()
        if told == .refused(.nameTaken) {
            throw NameTaken(name: place.name, place: "\(place.host):\(place.bus)")
        }
    }
}

/// Hears who is at the other end, and wants nothing else.
private final class NameCaller: BusOwner {
    private let end: EventLoopPromise<BusEnd?>

    init(_ end: EventLoopPromise<BusEnd?>) { self.end = end }

    // Somebody else lives there.
    func linkUp(_ connection: BusConnection) { end.succeed(nil) }
    func linkDown(_ connection: BusConnection, _ end: BusEnd) {}
    func linkFailed(_ connection: BusConnection, _ end: BusEnd) { self.end.succeed(end) }
    func received(
        _ message: BusMessage, _ attached: UnsafeRawBufferPointer, on connection: BusConnection
    ) {}
    func receivedAll(on connection: BusConnection) {}
    var isOverloaded: Bool { false }
}
