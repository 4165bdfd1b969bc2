import EdgeCore
import EdgeJournal
import EdgeMachine
import EdgeReplica
import EdgeTypes

/// Gives one core's `CoreReplicas` the simulated bus and disk.
final class SimulatedCoreHost: CoreHost {
    /// Small pieces for small shards, so that entries arrive while a copy is under way.
    private static let pieceBytes = 1_024

    private unowned let owner: SimulatedNode
    private unowned let node: SimulatedReplicaHost
    private let index: Int
    private(set) lazy var core = CoreReplicas(
        owner.replicaID, core: index, of: owner.cores.count, pieceBytes: Self.pieceBytes, host: self
    )
    let pacer: CopyPacer

    init(_ owner: SimulatedNode, _ node: SimulatedReplicaHost, core: Int) {
        self.owner = owner
        self.node = node
        index = core
        pacer = CopyPacer(
            nowNs: { [unowned owner] in owner.now.monotonicNs },
            after: { [unowned owner] in owner.after(ns: $0, $1) })
    }

    private var world: World { owner.world }
    private var shell: SimulatedCore { owner.cores[index] }

    var stepNs: UInt64 { owner.now.monotonicNs }

    func after(ns: UInt64, _ action: @escaping () -> Void) { owner.after(ns: ns, action) }

    func withCore<Result>(_ body: (borrowing EdgeNode) -> Result) -> Result { body(shell.node) }

    func tell(_ input: ReplicaInput, core: Int) {
        if case .secured = input { world.probe(.securedAlone) }
        if case .copy = input { world.probe(.shardCopied) }
        owner.tell(input, core: core)
    }

    func report(_ report: CoreReport) { node.node.receive(report) }

    func publish(_ shard: ShardID, isServing: Bool, born: UInt32, committed: UInt64) {
        node.shipping.set(
            shard, isServing: isServing, born: world.mutant == .oldLogsShipped ? 0 : born,
            committed: world.mutant == .uncommittedShipped ? .max : committed)
    }

    // MARK: Peers

    func id(ofLinkTo peer: Int) -> LinkID {
        (LinkID(world.bus.generation(owner.index, peer)) << 16) | LinkID(peer)
    }

    func link(to peer: ReplicaID) -> LinkID? {
        let other = Int(peer.node)
        guard world.bus.isUp(owner.index, other), world.nodes[other].replicaID == peer else {
            return nil
        }
        return id(ofLinkTo: other)
    }

    /// The simulated bus has no buffers that fill.
    func backlogBytes(to peer: ReplicaID) -> Int { 0 }

    func send(_ message: BusMessage, _ attached: [UInt8] = [], to peer: ReplicaID) {
        if link(to: peer) != nil { owner.send(message, attached, from: index, to: Int(peer.node)) }
    }

    func send(_ message: ReplicaMessage, _ shard: ShardID, to peer: ReplicaID) {
        send(.replica(shard, message), to: peer)
    }

    func send(positions: [ShardPosition], to peer: ReplicaID) {
        guard link(to: peer) != nil else { return }
        if world.nodes[Int(peer.node)].newestVersion < 27 {
            world.fail("upgrade", "node \(peer.node) cannot read a list of positions")
        }
        var positions = positions
        if world.clusterDefect == .positionsMerged, let most = positions.map(\.last).max() {
            for place in positions.indices { positions[place].last = most }
        }
        send(.positions(positions), to: peer)
    }

    func send(entries: [UInt8], of shard: ShardID, epoch: UInt32, to peer: ReplicaID) {
        let first = epoch == 0 ? 0 : SimulatedNode.firstSequence(of: entries)
        send(.entries(shard, epoch: epoch, first: first), entries, to: peer)
    }

    func send(
        piece: BusCopy, _ bytes: UnsafeRawBufferPointer, of shard: ShardID, to peer: ReplicaID
    ) {
        send(.copy(shard, piece), Array(bytes), to: peer)
    }

    func flush() {}

    // MARK: Copies and the disk

    func snapshot(_ shard: ShardID, _ done: @escaping (ShardCopy) -> Void) {
        let copy = shell.node.beginCopy(of: shard, position: shell.submitted)
        while !shell.node.continueSnapshot(&copy.snapshot, bytes: .max) {}
        done(copy)
    }

    func decode(_ bytes: [UInt8], of shard: ShardID, _ done: @escaping (ShardImage?) -> Void) {
        let configuration = shell.node.configuration
        after(ns: world.stepNs(owner)) {
            done(try? bytes.withUnsafeBytes { try ShardImage(of: shard, configuration, $0) })
        }
    }

    func release(_ copy: ShardCopy) {}

    var lanePositions: (submitted: UInt64, committed: UInt64) { (shell.submitted, shell.committed) }

    func wantDisk() { shell.wantsDurable = true }

    func persist(
        _ records: [DiskRecord], then snapshot: ShardCopy?, _ done: @escaping (Bool) -> Void
    ) {
        guard let snapshot else { return node.persist(records, done) }
        // Two writes, so that a crash can come between them.
        var isNoted = false
        node.persist(records) { isNoted = $0 }
        let (lane, committed) = (shell.writer.lane, shell.committed)
        node.write(
            { [unowned owner] in
                if isNoted { try owner.directory?.save(snapshot, lane: lane, committed: committed) }
            }, { done($0 && isNoted) })
    }

    func noteSnapshot(of shard: ShardID, sequence: UInt64) { owner.snapshotted[shard] = sequence }
}
