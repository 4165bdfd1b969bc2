import EdgeBus
import EdgeCore
import EdgeJournal
import EdgeMemory
import EdgeReplica
import EdgeTypes
import EdgeWire
import Logging
import NIOCore

/// Runs a `CoreReplicas` on an event loop, with that loop's links and the node's threads.
package final class LoopReplicas: CoreHost, @unchecked Sendable {
    // SAFETY: all mutable state is confined to the loop's `eventLoop`.
    private unowned let loop: NodeLoop
    private unowned let bus: LoopBus
    private let service: ReplicaService
    private let lane: JournalLane
    package private(set) lazy var core = CoreReplicas(
        service.me, core: Int(loop.index), of: loop.peers.count, host: self)

    package init(_ loop: NodeLoop, _ bus: LoopBus, _ service: ReplicaService, lane: JournalLane) {
        self.loop = loop
        self.bus = bus
        self.service = service
        self.lane = lane
    }

    // MARK: Calls from the bus

    private static func id(of connection: BusConnection) -> LinkID {
        LinkID(bitPattern: ObjectIdentifier(connection))
    }

    func linkUp(_ connection: BusConnection, _ number: Int) {
        connection.peerNumber = number
        guard connection.purpose == .work, let boot = connection.peer?.boot else { return }
        core.linkUp(to: ReplicaID(node: UInt64(number), boot: boot))
    }

    func linkDown(_ connection: BusConnection) { core.linkDown(Self.id(of: connection)) }

    func received(
        _ message: BusMessage, _ attached: UnsafeRawBufferPointer, on connection: BusConnection
    ) {
        guard connection.peerNumber >= 0, let boot = connection.peer?.boot else { return }
        let peer = ReplicaID(node: UInt64(connection.peerNumber), boot: boot)
        if !core.receive(message, attached, from: peer, on: Self.id(of: connection)) {
            connection.close()
        }
    }

    // MARK: The node

    package var stepNs: UInt64 { loop.now.monotonicNs }
    package var pacer: CopyPacer { loop.copyPacer }

    package func after(ns: UInt64, _ action: @escaping () -> Void) {
        loop.after(.nanoseconds(Int64(ns)), action)
    }

    package func withCore<Result>(_ body: (borrowing EdgeNode) -> Result) -> Result {
        body(loop.core)
    }

    package func tell(_ input: ReplicaInput, core: Int) { loop.tell(input, core: core) }

    package func report(_ report: CoreReport) { service.onLoop { $0.receive(report) } }

    package func publish(_ shard: ShardID, isServing: Bool, born: UInt32, committed: UInt64) {
        service.shipping.set(shard, isServing: isServing, born: born, committed: committed)
    }

    // MARK: Peers

    package func link(to peer: ReplicaID) -> LinkID? { bus.connection(to: peer).map(Self.id) }

    package func backlogBytes(to peer: ReplicaID) -> Int {
        bus.connection(to: peer)?.outputBytes ?? 0
    }

    package func send(_ message: ReplicaMessage, _ shard: ShardID, to peer: ReplicaID) {
        bus.send(message, shard, peer)
    }

    package func send(positions: [ShardPosition], to peer: ReplicaID) {
        bus.send(positions: positions, peer)
    }

    package func send(entries: [UInt8], of shard: ShardID, epoch: UInt32, to peer: ReplicaID) {
        bus.send(entries: entries, of: shard, epoch: epoch, peer)
    }

    package func send(
        piece: BusCopy, _ bytes: UnsafeRawBufferPointer, of shard: ShardID, to peer: ReplicaID
    ) {
        guard let connection = bus.connection(to: peer) else { return }
        connection.append { BusCodec.encode(piece: bytes, of: shard, piece, into: &$0) }
        bus.mark(connection)
    }

    package func flush() { bus.flush() }

    // MARK: Copies and the disk

    package func snapshot(_ shard: ShardID, _ done: @escaping (ShardCopy) -> Void) {
        loop.copy(shard, done)
    }

    package func decode(
        _ bytes: [UInt8], of shard: ShardID, _ done: @escaping (ShardImage?) -> Void
    ) {
        let (configuration, done) = (loop.core.configuration, loop.eventLoop.callback(done))
        CopyThreads.submit { [log = service.log] in
            do {
                done(try bytes.withUnsafeBytes { try ShardImage(of: shard, configuration, $0) })
            } catch {
                log.error("a copy of a shard cannot be read", metadata: ["error": "\(error)"])
                done(nil)
            }
            // SAFETY: nothing else reads the bytes, and the image has copied what it needs.
            bytes.withUnsafeBytes { $0.discardPages() }
        }
    }

    package func release(_ copy: ShardCopy) { CopyThreads.submit { copy.release() } }

    package var lanePositions: (submitted: UInt64, committed: UInt64) {
        (loop.lastPosition, loop.committed)
    }

    package func wantDisk() { loop.wantDisk() }

    package func persist(
        _ records: [DiskRecord], then snapshot: ShardCopy?, _ done: @escaping (Bool) -> Void
    ) {
        let (disk, lane, committed) = (service.parts.disk, lane, loop.committed)
        disk.persist(
            records,
            then: {
                if let snapshot {
                    try disk.directory.save(snapshot, lane: lane, committed: committed)
                }
            }, loop.eventLoop.callback(done))
    }

    package func noteSnapshot(of shard: ShardID, sequence: UInt64) {
        service.saved[shard] = sequence
    }
}
