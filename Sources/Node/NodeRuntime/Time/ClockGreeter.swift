import EdgeBus
import EdgeMemory
import EdgeServer
import EdgeTypes
import EdgeWire
import Foundation
import NIOCore
import NIOPosix
import Synchronization

/// Asks peers for their clocks before a node opens its shards.
///
/// It holds gossip's port for that moment and replies to queries, so that nodes which start
/// together are each other's witnesses.
final class ClockGreeter: @unchecked Sendable {
    // SAFETY: all mutable state is confined to the socket's event loop.
    private let group: MultiThreadedEventLoopGroup
    private let socket: DatagramSocket
    private let clocks: PeerClocks
    private let sealer: GossipSealer
    private var timer: RepeatedTask?
    /// Filled by the threads that resolve names, which may outlive the event loop.
    private let resolved = ResolvedPeers()

    private static let retryMs: Int64 = 50

    /// Nil if the port cannot be bound; gossip reports that when it starts.
    init?(
        _ clocks: PeerClocks, peers: [ClusterNode], keys: ClusterKeys,
        bind: ClientListeners.Address
    ) async {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        guard
            let socket = try? await DatagramSocket(
                on: group.next(), host: bind.host, port: bind.port)
        else {
            try? await group.shutdownGracefully()
            return nil
        }
        self.group = group
        self.socket = socket
        self.clocks = clocks
        // Not the node's own boot: gossip will count that one's nonces from 1 again.
        let boot = BootID.random(in: 1 ... .max)
        let hello = BusHello(
            name: Text64(clocks.name), boot: boot, cluster: Text64("clock"), shards: 1)
        sealer = GossipSealer(node: BusNode(hello, keys: keys), boot: boot)
        for peer in peers { resolved.lookUp(GossipSeed(host: peer.host, port: UInt16(peer.bus))) }
        socket.eventLoop.execute { [self] in start() }
    }

    /// Frees the port.
    func close() async {
        _ = try? await socket.eventLoop.submit { [self] in
            timer?.cancel()
            socket.close()
        }.get()
        try? await group.shutdownGracefully()
    }

    private func start() {
        socket.start(onDatagram: { [self] in received($0) }, onLoss: {})
        timer = socket.eventLoop.scheduleRepeatedTask(
            initialDelay: .milliseconds(2), delay: .milliseconds(Self.retryMs)
        ) { [self] _ in
            for address in resolved.addresses { send(clocks.query(.greeting), to: address) }
        }
    }

    private func received(_ envelope: AddressedEnvelope<ByteBuffer>) {
        var data = envelope.data
        let datagram = data.withUnsafeMutableReadableBytes { bytes in
            sealer.open(bytes, .datagram).flatMap { ClockDatagram($0.plain) }
        }
        guard let datagram else { return }
        for response in clocks.receive(datagram) { send(response, to: envelope.remoteAddress) }
    }

    private func send(_ datagram: ClockDatagram, to address: SocketAddress) {
        // An IPv4 socket would be closed by the error.
        if socket.address.protocol == .inet, address.protocol != .inet { return }
        socket.write(sealer.envelope(datagram, to: address))
        socket.flush()
    }
}

/// Peers' addresses, as far as their names have been resolved.
private final class ResolvedPeers: Sendable {
    private let found = Mutex<[SocketAddress]>([])

    var addresses: [SocketAddress] { found.withLock { $0 } }

    /// Each name has its own thread, because a lookup may block for longer than the node waits.
    func lookUp(_ seed: GossipSeed) {
        Thread { [self] in
            let addresses = seed.resolve().prefix(2).compactMap { SocketAddress($0) }
            found.withLock { $0 += addresses }
        }.start()
    }
}
